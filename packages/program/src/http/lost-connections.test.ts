import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer, get, type IncomingMessage } from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { listenOnLoopback, portOf } from '@herald/testbed';
import { endLostConnections, findLostSockets } from './lost-connections.ts';

test("only this port's unacknowledged sockets are lost, wherever the table is cut", async () => {
  const row = (ports: string, waiting: number, resent: number, probes: number, inode: number) => {
    const [own, far] = ports.split(' ');
    return `  ${inode}: 0100007F:${own} 0200007F:${far} 01 0000000${waiting}:00000000 01:00000014 0000000${resent}  1000        ${probes} ${inode} 2 0000000000000000 20 4 30 10 -1\n`;
  };
  const table = [
    '  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n',
    row('0050 C000', 3, 6, 0, 11),
    row('0050 C001', 3, 5, 0, 12),
    row('0050 C002', 0, 0, 8, 13),
    row('C003 0050', 3, 6, 0, 14),
    row('0050 C004', 3, 2, 4, 15),
  ].join('');
  for (let cut = 0; cut < table.length; cut++) {
    const slices = Readable.from([table.slice(0, cut), table.slice(cut)]);
    assert.deepEqual(
      [...(await findLostSockets(slices, 80))],
      ['127.0.0.2 49152', '127.0.0.2 49156'],
    );
  }
});

test('an IPv6 peer is named as Node names it', async () => {
  const rows = ['0000000000000000FFFF00000200007F', 'B80D0120000000000000000001000000'].map(
    (peer) =>
      `  0: ${'0'.repeat(32)}:0050 ${peer}:C000 01 00000003:00000000 01:00000014 00000006 0 0 1\n`,
  );
  const lost = await findLostSockets(Readable.from(rows), 80);
  assert.deepEqual([...lost], ['::ffff:127.0.0.2 49152', '2001:db8::1 49152']);
});

test('the table is read for an answer that lasts, and not for an idle connection', async (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const reads = t.mock.method(fs, 'createReadStream', () => Readable.from([])).mock;
  syncBuiltinESMExports();
  const server = createServer(({ url }, response) => {
    if (url === '/stream') response.write('hello');
    else response.end();
  });
  t.after(() => {
    reads.restore();
    syncBuiltinESMExports();
    server.close().closeAllConnections();
  });
  endLostConnections(server);
  await listenOnLoopback(server);
  for (const [path, count] of [
    ['/metrics', 0],
    ['/stream', 1],
  ] as const) {
    const request = get({ host: '127.0.0.1', port: portOf(server), path });
    const [answer] = (await once(request, 'response')) as [IncomingMessage];
    answer.on('error', () => undefined).resume();
    t.mock.timers.tick(10_000);
    assert.equal(reads.callCount(), count);
  }
});
