/** Callers go through a real HAProxy, with the configuration that operators copy. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import {
  eventually,
  patienceMs,
  runHerald,
  startEtcd,
  startHerald,
  startProgram,
  takeFreePorts,
  temporaryFolder,
  type Program,
} from '@herald/testbed';
import { startService } from './service.ts';
import { deployFolder, whyMissing } from './tools.ts';

const soon = { timeoutMs: patienceMs };

test('P9: HAProxy sends callers to the leader, and disconnects them from a former leader', async (t) => {
  const missing = await whyMissing('haproxy', '-v');
  if (missing !== undefined) {
    t.skip(missing);
    return;
  }
  await using folder = await temporaryFolder('herald-haproxy');
  await using etcd = await startEtcd();
  const [front = 0, port = 0, http = 0, grpc = 0] = await takeFreePorts(4);
  const configuration = join(folder.path, 'haproxy.cfg');
  const original = await readFile(join(deployFolder, 'haproxy/haproxy.cfg'), 'utf8');
  await writeFile(
    configuration,
    original
      .replace('bind :8080', `bind 127.0.0.1:${front}`)
      .replaceAll(/10\.0\.0\.(\d):8080/g, `127.0.0.$1:${port}`)
      // HAProxy spreads its first checks over this time, and callers come before them.
      .replace('inter 100ms', 'inter 3s')
      .replace('port 9400', `port ${http}`),
  );

  /** The electors use the same ports at different addresses, as on two machines. */
  const startElector = (host: string): Program =>
    startHerald([
      ...['elector', '--id', host, '--election', `payments=${host}:${port}`],
      ...['--listen', `${host}:${grpc}`, '--http-listen', `${host}:${http}`],
      ...['--etcd', String(etcd.endpoints[0]), '--join', `127.0.0.1:${grpc}`],
    ]);
  using first = await startService(`http://127.0.0.1:${http}`, { host: '127.0.0.1', port });
  using second = await startService(`http://127.0.0.2:${http}`, { host: '127.0.0.2', port });
  await using leader = startElector('127.0.0.1');
  await leader.logged('leadership started');
  await using successor = startElector('127.0.0.2');
  await successor.logged('elector ready');
  await using haproxy = startProgram(['haproxy', '-db', '-f', configuration]);

  /** Each call uses a new connection, as a new caller does. */
  const call = async (): Promise<string> => {
    const socket = connect(front, '127.0.0.1');
    socket.write('GET / HTTP/1.0\r\n\r\n');
    const answer = await text(socket).catch(() => '');
    return answer.split('\r\n\r\n')[1] ?? 'nobody';
  };
  const untilServedBy = ({ address }: { readonly address: string }): Promise<boolean> =>
    eventually(`a call to reach ${address}`, async () => (await call()) === address, soon);
  let served = 0;
  await eventually('some calls to reach the leader, and none another server', async () => {
    const server = await call();
    assert.notEqual(server, second.address, 'HAProxy has not asked it yet');
    if (server === first.address) served++;
    return served === 10;
  });
  const held = connect(front, '127.0.0.1').resume();
  held.on('error', () => undefined); // reset is a way to end it
  await once(held, 'connect');
  const stepDown = ['step-down', '--election', 'payments', '--elector', `127.0.0.1:${grpc}`];
  assert.equal((await runHerald(stepDown)).exit, 0);
  await untilServedBy(second);
  await eventually('HAProxy to end a connection to the old leader', () => held.closed, soon);
  for (let calls = 0; calls < 20; calls++) assert.equal(await call(), second.address);
  assert.equal(haproxy.exit, undefined);
});
