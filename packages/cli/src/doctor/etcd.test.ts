import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { patienceMs } from '@herald/testbed';
import { checkEtcd } from './etcd.ts';

test('a port that answers like the peer port of etcd gets the client port as its remedy', async (t) => {
  const server = createServer((_request, response) => {
    response.writeHead(404, { connection: 'close' }).end('404 page not found\n');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  const findings = await checkEtcd([`http://127.0.0.1:${port}`], {
    access: {},
    signal: t.signal,
    timeoutMs: patienceMs,
  });
  assert.match(JSON.stringify(findings), /not as the client port.*--listen-client-urls/);
});
