/** A real HAProxy with the chart's configuration: how it starts and stops, and what it costs. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer, type RequestListener } from 'node:http';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import {
  eventually,
  ownNetwork,
  startEtcd,
  startHerald,
  startProgram,
  temporaryFolder,
  totalUsage,
  type Program,
} from '@herald/testbed';
import { render } from './chart.ts';
import { checkPort, servicePort } from './haproxy.ts';
import { whyMissing } from './tools.ts';

// The chart's ports are fixed.
ownNetwork();
const skip = (await whyMissing('helm', 'version')) ?? (await whyMissing('haproxy', '-v')) ?? false;
const [proxyHost, electorHost] = ['127.0.0.2', '127.0.0.3'];

function statusOf(url: string): Promise<number> {
  return fetch(url, { headers: { connection: 'close' } }).then(
    async (response) => (await response.text(), response.status),
    () => 0,
  );
}

const readiness = (): Promise<number> => statusOf(`http://${proxyHost}:8404/readyz`);
const untilReady = () => eventually('a ready proxy', async () => (await readiness()) === 200);

/** @param replicas How many times the one elector is listed as a server, and so checked. */
async function startProxy(mode: string, replicas = 1): Promise<Program> {
  const values = { electors: { port: servicePort, replicas }, leaderService: { mode } };
  await using folder = await temporaryFolder('herald-chart');
  const path = join(folder.path, 'haproxy.cfg');
  const { haproxy } = await render(values);
  await writeFile(path, haproxy.replaceAll(/\S+\.svc\.cluster\.local/g, electorHost));
  const env = { ...process.env, POD_IP: proxyHost };
  const proxy = startProgram(['haproxy', '-db', '-f', path], { env });
  await eventually('HAProxy to listen', async () => {
    assert.ok(proxy.isRunning, proxy.stderr);
    return (await statusOf(`http://${proxyHost}:8404/livez`)) === 200;
  });
  return proxy;
}

async function serve(t: TestContext, port: number, listener: RequestListener): Promise<void> {
  const server = createServer(listener).listen(port, electorHost);
  await once(server, 'listening');
  t.after(async () => {
    server.close().closeAllConnections();
    await once(server, 'close');
  });
}

/** The number of TCP connections that this network namespace has accepted. */
async function acceptedConnections(): Promise<number> {
  const rows = (await readFile('/proc/net/snmp', 'utf8')).match(/^Tcp: .*/gm) ?? [];
  const [names = [], counts = []] = rows.map((row) => row.split(' '));
  return Number(counts[names.indexOf('PassiveOpens')]);
}

async function usageOf({ pid }: Program) {
  return (await totalUsage([pid])) ?? assert.fail('the process has ended');
}

describe("the chart's proxy", { skip }, () => {
  for (const mode of ['tcp', 'http']) {
    test(`${mode}: it is ready from the first leader on, and serves after its stop signal`, async (t) => {
      await using proxy = await startProxy(mode);
      await eventually('a failed check', () => proxy.stdout.includes('is DOWN'));
      let status = 503;
      await serve(t, checkPort, (_, answer) => answer.writeHead(status).end());
      await serve(t, servicePort, (_, answer) => answer.end());
      assert.equal(await readiness(), 503);
      status = 200;
      await untilReady();

      status = 503;
      await eventually('no leader', () => proxy.stdout.split('is DOWN').length > 2);
      process.kill(proxy.pid, 'SIGUSR1');
      assert.equal(await readiness(), 200);
      const held = fetch(`http://${proxyHost}:8080/`);
      status = 200;
      const { ok, headers } = await held;
      assert.ok(ok);
      if (mode === 'http') assert.equal(headers.get('connection'), 'close');
    });

    test(`${mode}: it stays within its memory however many callers send`, async (t) => {
      await serve(t, checkPort, (_, answer) => answer.end());
      await using proxy = await startProxy(mode);
      await untilReady();
      const release = await render({ electors: { port: servicePort }, leaderService: { mode } });
      const pod = JSON.stringify(release.pod('DaemonSet/herald-leader'));
      const limitMiB = Number(/"limits":\{"memory":"(\d+)Mi"/.exec(pod)?.[1]);
      const bound = Number(/^frontend callers\n.*\n {2}maxconn (\d+)/m.exec(release.haproxy)?.[1]);
      assert.ok(bound > 0);

      // The service is down, so the proxy holds each call and fills its buffers.
      const size = 60_000;
      const call = `POST / HTTP/1.1\r\nhost: a\r\ncontent-length: ${size}\r\n\r\n${'x'.repeat(size)}`;
      const sockets: Socket[] = [];
      t.after(() => sockets.map((socket) => socket.destroy()));
      while (sockets.length < bound * 1.2) {
        const more = Array.from({ length: 200 }, () => connect(8080, proxyHost));
        sockets.push(...more);
        for (const socket of more) socket.on('error', () => undefined).write(call);
        await Promise.all(more.map((socket) => once(socket, 'connect')));
      }
      if (mode === 'http') {
        // A call that waits has a second connection, to `nobody`.
        const end = (await acceptedConnections()) + bound * 3;
        await eventually('all calls to wait', async () => (await acceptedConnections()) >= end);
      }
      assert.equal(await readiness(), 200);
      const { rssMiB } = await usageOf(proxy);
      t.diagnostic(`${bound} connections: ${Math.round(rssMiB)} MiB`);
      assert.ok(rssMiB < limitMiB, `${rssMiB} MiB`);
    });
  }

  test('a leader keeps leading under the health checks of 50 machines', async (t) => {
    await using etcd = await startEtcd();
    await using elector = startHerald([
      ...['elector', '--insecure', '--election', 'payments', '--ttl', '60s'],
      ...['--etcd', String(etcd.endpoints[0]), '--http-listen', `${electorHost}:${checkPort}`],
    ]);
    const leads = async () => (await statusOf(`http://${electorHost}:${checkPort}/leader`)) === 200;
    await eventually('a leader', leads);
    await using proxy = await startProxy('http', 50);
    const afterChecks = async (count: number) => {
      const end = (await acceptedConnections()) + count;
      await eventually(`${count} checks`, async () => (await acceptedConnections()) >= end);
      return { checks: await acceptedConnections(), ...(await usageOf(elector)) };
    };
    const [warm, last] = [await afterChecks(3_000), await afterChecks(3_000)];
    const checkMs = ((last.cpuSeconds - warm.cpuSeconds) * 1_000) / (last.checks - warm.checks);
    t.diagnostic(`${checkMs.toFixed(2)} ms of CPU for each check, ${Math.round(last.rssMiB)} MiB`);
    assert.ok(proxy.isRunning && (await leads()));
  });
});
