import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { test } from 'node:test';
import { patienceMs } from '../eventually.ts';
import { takeFreePorts } from './free-ports.ts';
import { TcpBalancer, type TcpPlace } from './tcp-balancer.ts';
import { portOf } from './listen.ts';

const host = '127.0.0.1';

test(
  'a balancer takes its targets in turn, and refuses while it is stopped',
  { timeout: patienceMs },
  async (t) => {
    const targets: TcpPlace[] = [];
    for (const name of ['one', 'two']) {
      const server = createServer((socket) => socket.on('error', () => undefined).write(name));
      await once(server.listen(0, host), 'listening');
      t.after(() => server.close());
      targets.push({ host, port: portOf(server) });
    }
    const [port = 0] = await takeFreePorts(1);
    await using balancer = new TcpBalancer({ host, port }, () => targets);
    const greeting = async (socket = connect(port, host)): Promise<string> =>
      String(await once(socket, 'data'));

    await balancer.start();
    const first = connect(port, host);
    assert.deepEqual([await greeting(first), await greeting()], ['one', 'two']);

    await Promise.all([once(first, 'close'), balancer.stop()]);
    await assert.rejects(greeting(), { code: 'ECONNREFUSED' });

    targets.shift();
    await balancer.start();
    assert.deepEqual([await greeting(), await greeting()], ['two', 'two']);
  },
);
