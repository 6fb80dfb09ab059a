import assert from 'node:assert/strict';
import { promises as dns } from 'node:dns';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { test, type TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Conditions } from '@herald/diagnosis';
import { needsLinux, portOf, takeFreePorts } from '@herald/testbed';
import { isOwnPortClosed } from './health/try-address.ts';
import { createTestElector } from './memory/index.ts';
import { watchPorts } from './watch-ports.ts';

const [open, closed] = [false, true];

function watch(
  t: TestContext,
  elections: Record<string, string | undefined>,
  answers: readonly boolean[],
) {
  const kit = createTestElector({ elections: elections as never });
  let nowMs = 0;
  const conditions = new Conditions({ nowMs: () => nowMs });
  t.after(() => conditions[Symbol.dispose]());
  const checked: string[] = [];
  const mayDial: boolean[] = [];
  const isClosed = async (address: string, _: AbortSignal, may: boolean) => {
    mayDial.push(may);
    return answers[checked.push(address) - 1] ?? true;
  };
  Object.assign(kit.elector.member, { conditions });
  watchPorts(kit.elector, isClosed, { nowMs: () => nowMs } as never);
  /** Lets 3 s pass several times. Returns the elections that are reported after each round of probes. */
  const rounds = async (count: number): Promise<string[]> => {
    const reported: string[] = [];
    while (reported.length < count) {
      nowMs += 3_000;
      conditions.list();
      await setImmediate();
      reported.push(
        conditions
          .list()
          .flatMap((each) => each.elections)
          .join(),
      );
    }
    return reported;
  };
  return { checked, kit, mayDial, rounds };
}

for (const [service, answers, expected, checks] of [
  ['listens', [open], ['', '', '', ''], 1],
  ['listens on another port', [], ['', 'a', 'a', 'a'], 4],
  ['begins to listen when it leads', [closed, open], ['', '', '', ''], 2],
  ['begins to listen late', [closed, closed, open], ['', 'a', '', ''], 3],
] as const) {
  test(`K16: the note on a leader that ${service}`, async (t) => {
    const { kit, mayDial, rounds } = watch(t, { a: '127.0.0.1:1' }, answers);
    await kit.grant();
    assert.deepEqual(await rounds(4), expected);
    assert.deepEqual(mayDial, [false, true, true, true].slice(0, checks));
  });
}

test('K16: a standby probes nothing, and each leadership counts its refusals anew', async (t) => {
  const { checked, kit, rounds } = watch(t, { a: '127.0.0.1:1' }, []);
  assert.deepEqual([await rounds(2), checked], [['', ''], []]);
  for (const count of [2, 4]) {
    await kit.grant();
    assert.deepEqual(await rounds(2), ['', 'a']);
    await kit.revoke();
    assert.deepEqual([await rounds(1), checked.length], [[''], count]);
  }
});

test('K16: an address that has accepted is not probed in a later leadership', async (t) => {
  const { checked, kit, rounds } = watch(t, { a: '127.0.0.1:1' }, [open]);
  for (const act of ['grant', 'revoke', 'grant'] as const) {
    await kit[act]();
    await rounds(2);
  }
  assert.equal(checked.length, 1);
});

test('K16: elections share the probe of their address, and only a host:port is probed', async (t) => {
  const elections = { a: '127.0.0.1:1', b: '127.0.0.1:1', worker: undefined, url: '127.0.0.1:2' };
  const { checked, kit, rounds } = watch(t, elections, []);
  await kit.elector.election('url').proclaim({ address: 'http://127.0.0.1:2/' });
  for (const name of Object.keys(elections)) await kit.grant(name);
  assert.deepEqual(await rounds(2), ['', 'a,b']);
  assert.deepEqual(checked, ['127.0.0.1:1', '127.0.0.1:1']);
});

const { signal } = new AbortController();

test('K16: a port without a listener is closed', async () => {
  const [port] = await takeFreePorts(1);
  for (const host of ['127.0.0.1', 'localhost'])
    assert.equal(await isOwnPortClosed(`${host}:${port}`, signal, true), true, host);
});

for (const host of ['127.0.0.1', '0.0.0.0']) {
  const skip = needsLinux('its rules for binding a port');
  test(`K16: a server on ${host} sees no connection from the check`, { skip }, async (t) => {
    const server = createServer().listen(0, host);
    t.after(() => server.close());
    await once(server, 'listening');
    const peers: unknown[] = [];
    server.on('connection', (socket) => peers.push(socket.remotePort) && socket.destroy());
    assert.equal(await isOwnPortClosed(`127.0.0.1:${portOf(server)}`, signal, true), false);
    // Connections are accepted in order, so one of the check would come before this one.
    const later = connect(portOf(server), '127.0.0.1').resume();
    await once(later, 'close');
    assert.equal(peers.length, 1);
    assert.equal(
      await isOwnPortClosed(`127.0.0.2:${portOf(server)}`, signal, true),
      host !== '0.0.0.0',
    );
  });
}

test(
  'K16: a name is looked up neither for a server on all addresses, nor after the close',
  { skip: needsLinux('127.0.0.2') },
  async (t) => {
    const { lookup: real } = dns;
    const lookup = t.mock.method(dns, 'lookup', (host: string, options: object) =>
      real(host === 'own.test' ? '127.0.0.3' : host, options),
    );
    const lookUps = () =>
      lookup.mock.calls.filter(({ arguments: [host] }) => host === 'own.test').length;
    for (const [host, ending, isClosed, expected] of [
      ['0.0.0.0', signal, false, 0],
      ['127.0.0.1', AbortSignal.abort(), false, 0],
      ['127.0.0.1', signal, true, 1],
    ] as const) {
      await using server = createServer().listen(0, host);
      await once(server, 'listening');
      assert.equal(await isOwnPortClosed(`own.test:${portOf(server)}`, ending, false), isClosed);
      assert.equal(lookUps(), expected);
    }
  },
);
