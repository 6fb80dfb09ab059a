/**
 * What operators do with the proxies' files: they add rules and headers, reload, and run several copies on a machine.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { createServer, get, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { json, text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { eventually, ownNetwork, startShippedProxy, type ShippedProxy } from '@herald/testbed';
import { checkPort, servicePort, startHaproxy, streamHeaders, type Haproxy } from '../haproxy.ts';
import { listedPorts, openPorts } from '../ports.ts';
import { deployFolder } from '../tools.ts';
import { whyNotRun, type Name } from './configurations.ts';

const network = ownNetwork();
const on = await network.machine('proxy');
for (const number of [1, 2, 3]) network.name(`payments-${number}`, network.address);
const needs = async (name: Name): Promise<{ skip: string | false }> => ({
  skip: (await whyNotRun(name)) ?? false,
});
const [needsHaproxy, needsCaddy, needsNginx] = await Promise.all([
  needs('haproxy-http'),
  needs('caddy'),
  needs('nginx'),
]);
const caddyfile = await readFile(join(deployFolder, 'caddy/Caddyfile'), 'utf8');

const [leader, standby] = ['127.0.1.1', '127.0.1.2'];
for (const host of [leader, standby]) {
  const status = host === leader ? 200 : 503;
  createServer((_, answer) => answer.writeHead(status).end())
    .listen(checkPort, host)
    .unref();
  createServer(({ headers }, answer) => answer.end(JSON.stringify({ ...headers, replica: host })))
    .listen(servicePort, host)
    .unref();
}

/** Resolves with the headers that have reached a replica, and its address as `replica`. */
async function arriving(
  port: number,
  headers: Record<string, string>,
): Promise<IncomingHttpHeaders> {
  const sent = get({ host: '127.0.0.1', port, headers, agent: false });
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  return (await json(response)) as IncomingHttpHeaders;
}

describe('haproxy-http.cfg', needsHaproxy, () => {
  function askStates(question: string): Promise<string> {
    const socket = connect(9498, '127.0.0.1');
    socket.write(question);
    return text(socket);
  }

  test('port 9498 shows no secret and changes nothing, even for a process that knows the path', async () => {
    await using haproxy = await startHaproxy('haproxy-http.cfg', [leader], (file) =>
      file
        .replace('  use_backend', '  http-request deny unless { req.hdr(token) s3cret }\n$&')
        .replace(/.*reject unless.*/, ''),
    );
    const order = 's=payments-1&action=maint&b=leader';
    for (const question of [
      'show acl #0\n',
      'add acl #0 guessed\n',
      ...['/', '/;csv', '/;json'].map((path) => `GET ${path} HTTP/1.0\r\n\r\n`),
      `POST / HTTP/1.0\r\ncontent-length: ${order.length}\r\n\r\n${order}`,
    ]) {
      assert.doesNotMatch(await askStates(question), /s3cret/);
    }
    assert.match(await haproxy.call('/', '', { token: 'guessed' }), /^403 /);
    assert.match(await haproxy.call('/', '', { token: 's3cret' }), /^200 /);
  });

  test('two copies on one machine send streams each to its own leader', async () => {
    await using first = await startHaproxy('haproxy-http.cfg', [leader, standby]);
    await using second = await startHaproxy('haproxy-http.cfg', [standby, leader]);
    // Until its first checks, HAProxy takes every server for the leader. Copies that heard each other would never
    // settle.
    const settle = ({ port }: Haproxy): Promise<unknown> => {
      let inRow = 0;
      const probe = async (): Promise<boolean> => {
        const { replica } = await arriving(port, streamHeaders.events);
        inRow = replica === leader ? inRow + 1 : 0;
        return inRow === 30;
      };
      return eventually('30 streams in a row to reach the leader', probe, { pollMs: 100 });
    };
    await Promise.all([first, second].map(settle));
  });
});

describe('the Caddyfile', needsCaddy, () => {
  /** Puts the shipped file in place, and waits until it is in use. */
  async function apply(
    caddy: ShippedProxy,
    by: 'signal' | 'command',
    admin = 'off',
  ): Promise<void> {
    const path = join(caddy.folder, 'Caddyfile');
    const mark = `${by} ${admin}`;
    await writeFile(
      path,
      caddyfile
        .replace('admin off', `admin ${admin}`)
        .replace(/^:8080 \{/m, `$&\n\trespond "${mark}"`),
    );
    if (by === 'signal') process.kill(caddy.pid, 'SIGUSR1');
    else await on.run('caddy', 'reload', '--config', path);
    await eventually(`a reload by ${by}`, async (note) => {
      const answer = await fetch(caddy.url, { headers: { connection: 'close' } }).catch(note);
      return (await answer?.text()) === mark;
    });
  }

  const untilAdminCloses = (): Promise<unknown> =>
    eventually(
      'only the listed ports',
      async () => String(await openPorts(on)) === String(listedPorts('Caddyfile')),
    );

  test("`caddy reload` replaces a package's sample with it, and SIGUSR1 reloads from then on", async () => {
    await using caddy = await startShippedProxy(
      'caddy',
      { on },
      () => ':8080 {\n\trespond sample\n}\n',
    );
    await apply(caddy, 'command');
    await untilAdminCloses();
    await apply(caddy, 'signal');
  });

  test('SIGUSR1 closes the admin port of a former file, and a private socket brings `caddy reload` back', async () => {
    await using caddy = await startShippedProxy('caddy', { on }, (file) =>
      file.replace('admin off', 'admin localhost:9497'),
    );
    await apply(caddy, 'signal');
    await untilAdminCloses();
    const advised = /`(unix\/.*)`/.exec(caddyfile)?.[1] ?? assert.fail('no comment names a socket');
    const admin = advised.replace('/var/lib/caddy', caddy.folder);
    await apply(caddy, 'signal', admin);
    await apply(caddy, 'command', admin);
    assert.equal((await stat(admin.slice('unix/'.length))).mode & 0o077, 0);
  });
});

test(
  "nginx keeps Host and Upgrade if a header is added where its file's comment says",
  needsNginx,
  async () => {
    const where = { port: 8090, servicePort, dns: { server: '127.0.0.1:5300', name: leader } };
    await using nginx = await startShippedProxy('nginx', where, (file) =>
      file.replace(/proxy_set_header Host.*/, '$&\n  proxy_set_header X-Forwarded-Proto $scheme;'),
    );
    assert.match(
      await readFile(join(nginx.folder, 'default.conf'), 'utf8'),
      /location \/ \{\s+#.*`proxy_set_header` to those below/,
    );
    const seen = await arriving(where.port, { ...streamHeaders.webSocket, host: 'shop' });
    assert.deepEqual(
      [seen.host, seen.upgrade, seen['x-forwarded-proto']],
      ['shop', 'websocket', 'http'],
    );
  },
);
