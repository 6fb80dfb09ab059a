/** A real HAProxy finds the leader by its SRV record, with the lines of docs/PROXIES.md. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  eventually,
  startEtcd,
  startHerald,
  startProgram,
  takeFreePorts,
  temporaryFolder,
} from '@herald/testbed';
import { deployFolder, whyMissing } from './tools.ts';

test('P9: HAProxy learns host and port of each leader from DNS', async (t) => {
  const missing = await whyMissing('haproxy', '-v');
  if (missing !== undefined) {
    t.skip(missing);
    return;
  }
  await using folder = await temporaryFolder('herald-haproxy');
  await using etcd = await startEtcd();
  const [front = 0, dns = 0, grpc = 0, ...ports] = await takeFreePorts(5);

  const page = await readFile(join(deployFolder, '../docs/PROXIES.md'), 'utf8');
  const lines = /```haproxy\n(.*?)```/s.exec(page)?.[1];
  assert.ok(lines !== undefined);
  const path = join(folder.path, 'haproxy.cfg');
  const configuration = [
    'defaults\n  mode http\n  option http-server-close',
    '  timeout connect 5s\n  timeout client 5s\n  timeout server 5s',
    `frontend callers\n  bind 127.0.0.1:${front}\n  default_backend leader`,
    lines.replace(':5300', `:${dns}`),
  ];
  await writeFile(path, configuration.join('\n'));
  await using haproxy = startProgram(['haproxy', '-db', '-f', path]);

  for (const [index, port] of ports.entries()) {
    const host = `127.0.0.${index + 1}`;
    const service = createServer((_request, response) => response.end(host)).listen(port, host);
    t.after(() => service.close());
    await once(service, 'listening');
    await using elector = startHerald([
      ...['elector', '--insecure', '--cluster', 'prod', '--check', 'off'],
      ...['--election', `payments=${host}:${port}`, '--listen', `127.0.0.1:${grpc}`],
      ...['--etcd', String(etcd.endpoints[0]), '--dns-listen', `127.0.0.1:${dns}`],
    ]);
    await eventually(`HAProxy to reach ${host}:${port}`, async (note) => {
      assert.ok(haproxy.isRunning, haproxy.stderr);
      assert.ok(elector.isRunning, elector.stderr);
      const answer = fetch(`http://127.0.0.1:${front}/`).then((response) => response.text());
      return (await answer.catch(note)) === host;
    });
  }
});
