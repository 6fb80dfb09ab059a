/** Tests which IP addresses a session dials for etcd's host names. DNS and the etcd members are mocked. */
import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { isIP } from 'node:net';
import { test, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { hostOf } from '@herald/core';
import { forgetAddresses, lookUpHost } from '@herald/wire/look-up-host';
import { processClock } from '../time/clock.ts';
import type { EtcdChannel, OpenChannel } from './channel.ts';
import { EtcdSession } from './session.ts';

const [a, b, c] = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const refused = new Error('14 UNAVAILABLE: connect ECONNREFUSED 10.0.0.0:1');

/**
 * Creates a session with mocked DNS. Each address answers with cluster id 1, unless `members` sets another id or a
 * fault.
 */
function start(t: TestContext, given: Record<string, readonly string[]>, isAccepted = true) {
  const names = new Map<string, readonly string[] | 'ENOTFOUND' | 'EAI_AGAIN'>(
    Object.entries(given),
  );
  const members = new Map<string, 'refuses' | 'cut off' | '2'>();
  const lookUps = t.mock.method(dns, 'lookup', async (host: string) => {
    await nextTurn();
    const found = names.get(host) ?? 'ENOTFOUND';
    if (typeof found === 'string') throw Object.assign(new Error('no such name'), { code: found });
    return found.map((address) => ({ address, family: isIP(address) }));
  });
  /** The addresses that each connection was given. */
  const dials: (readonly string[])[] = [];
  const openChannel: OpenChannel = (endpoint, _tls, _token, dialling) => {
    const connected = dialling!.find(hostOf(endpoint)).then((addresses) => {
      dials.push(addresses);
      return addresses.find((address) => members.get(address) !== 'refuses');
    });
    const call = async () => {
      const address = await connected.catch(() => {
        throw new Error(
          `14 UNAVAILABLE: Name resolution failed for target dns:${hostOf(endpoint)}:1`,
        );
      });
      if (address === undefined || members.get(address) === 'refuses') throw refused;
      dialling!.reached(address);
      if (members.get(address) === 'cut off') throw new Error('14 UNAVAILABLE: no leader');
      return { address, header: { cluster_id: members.get(address) ?? '1' } };
    };
    return { call, close: () => undefined } as unknown as EtcdChannel;
  };
  const session = new EtcdSession({
    endpoints: [...names.keys()].map((host) => `http://${host}:1`),
    clusterId: () => (isAccepted ? '1' : undefined),
    clock: Object.assign(Object.create(processClock) as typeof processClock, {
      nowMs: () => 0,
      after: () => () => undefined,
    }),
    random: () => 0,
    openChannel,
  });
  t.after(async () => {
    session[Symbol.dispose]();
    // Let pending DNS lookups finish, or the next test would reuse them.
    await nextTurn();
    for (const host of names.keys()) forgetAddresses(host);
  });
  /** Reads as an elector does, and resolves with the address that answered. */
  const read = async (): Promise<string> => {
    const answer = await session.call('reading', (connection) => connection.call('txn', {}, 1), {
      isRepeatable: true,
      anyCluster: true,
    });
    return (answer as unknown as { address: string }).address;
  };
  const reconnect = (): void => session.distrust();
  return { session, names, members, dials, lookUps: lookUps.mock, read, reconnect };
}

test("P15.7: if the connected etcd member has no leader, the call is retried at the host name's two other addresses", async (t) => {
  const f = start(t, { 'all.test': [a, b, c] });
  assert.equal(await f.read(), a);
  assert.deepEqual(f.dials, [[a, b, c]]);
  f.members.set(a, 'cut off');
  assert.equal(await f.read(), b);
  assert.deepEqual(f.dials.slice(1), [
    [b, c, a],
    [c, a, b],
  ]);
});

test('P15.7: fallback connections avoid the IP address that the current connection actually reached', async (t) => {
  const f = start(t, { 'all.test': [a, b, c] });
  f.members.set(a, 'refuses');
  assert.equal(await f.read(), b);
  f.members.delete(a);
  f.members.set(b, 'cut off');
  await f.read();
  assert.deepEqual(f.dials.map(([first]) => first).slice(1), [c, a]);
});

for (const [kind, addresses] of [
  ['a balancer', [a]],
  ['a dual-stack member', ['fd00::1', a]],
] as const) {
  test(`P15.7: ${kind} gets two connections, which both try the addresses in the resolver's order`, async (t) => {
    const f = start(t, { 'one.test': addresses });
    await f.read();
    f.members.set(addresses[0], 'cut off');
    await assert.rejects(f.read(), /no leader/);
    assert.deepEqual(f.dials, [addresses, addresses]);
  });
}

test('P15.7: a reconnect rotates the addresses within each IP family, and keeps the preferred family first', async (t) => {
  const f = start(t, { 'all.test': ['fd00::1', 'fd00::2', a, b] });
  await f.read();
  f.reconnect();
  await f.read();
  assert.deepEqual(f.dials[1], ['fd00::2', 'fd00::1', b, a]);
});

test('P15.8: once the cluster id is known, a session falls back to the cached address after ENOTFOUND', async (t) => {
  const f = start(t, { 'one.test': [a] });
  await f.read();
  f.names.set('one.test', 'ENOTFOUND');
  for (let count = 0; count < 2; count++) {
    f.reconnect();
    assert.equal(await f.read(), a);
  }
  await assert.rejects(
    lookUpHost('one.test'),
    { code: 'ENOTFOUND' },
    'a member of that name is gone',
  );
  f.members.set(a, 'refuses');
  await assert.rejects(
    f.read(),
    /connection refused; the look-up of one.test has failed \(ENOTFOUND\)/,
  );
});

test('P15.8: before the cluster id is known, a session does not dial the cached address after ENOTFOUND', async (t) => {
  const f = start(t, { 'one.test': [a] }, false);
  await f.read();
  f.names.set('one.test', 'ENOTFOUND');
  f.reconnect();
  await assert.rejects(f.read(), /host one.test is unknown/);
});

test("P15.8: a fallback endpoint's cached address is dropped if a different etcd cluster answers there", async (t) => {
  const f = start(t, { 'a.test': [a], 'b.test': [b], 'c.test': [c] });
  await f.read();
  await f.session.addresses.lookUpSpares();
  for (const host of f.names.keys()) f.names.set(host, 'ENOTFOUND');
  f.members.set(a, 'refuses').set(b, '2');
  f.reconnect();
  assert.equal(await f.read(), c);
  assert.deepEqual(f.session.addresses.byEndpoint(c), {
    'http://a.test:1': [a],
    'http://c.test:1': [c],
  });
});

test('P15.8: a response from a different etcd cluster is returned to the caller if DNS confirms the address', async (t) => {
  const f = start(t, { 'a.test': [a], 'b.test': [b], 'c.test': [c] });
  await f.read();
  await f.session.addresses.lookUpSpares();
  f.members.set(b, '2');
  f.reconnect();
  assert.equal(await f.read(), b);
});

for (const [failure, isShown] of [
  ['EAI_AGAIN', true],
  ['ENOTFOUND', false],
] as const) {
  test(`P15.8: after DNS fails with ${failure}, a different etcd cluster's response from the current address is ${isShown ? 'returned' : 'rejected'}`, async (t) => {
    const f = start(t, { 'one.test': [a] });
    await f.read();
    f.names.set('one.test', failure);
    f.members.set(a, '2');
    f.reconnect();
    if (isShown) assert.equal(await f.read(), a);
    else await assert.rejects(f.read(), /another cluster answers at its last address/);
  });
}

test("P15.8: while DNS fails, a different etcd cluster's response is returned only from the host name's first address", async (t) => {
  const f = start(t, { 'all.test': [a, b, c] });
  await f.read();
  f.names.set('all.test', 'EAI_AGAIN');
  f.members.set(b, '2');
  f.reconnect();
  assert.notEqual(await f.read(), b);

  f.members.set(a, '2').set(c, '2');
  const answers: string[] = [];
  for (let count = 0; count < 3; count++) {
    f.reconnect();
    answers.push(await f.read().catch(() => 'passed over'));
  }
  assert.equal(answers.at(-1), a);
});

test('lookUpSpares() resolves host names one at a time until the session closes, even after ENOTFOUND', async (t) => {
  const f = start(t, { 'a.test': [a], 'dead.test': [], 'b.test': [b], 'c.test': [c] });
  f.names.set('dead.test', 'ENOTFOUND');
  await f.read();
  const asked = () => f.lookUps.calls.map((call) => call.arguments[0]);
  const done = f.session.addresses.lookUpSpares();
  assert.deepEqual(asked(), ['a.test', 'dead.test']);
  while (asked().length === 2) await nextTurn();
  f.session[Symbol.dispose]();
  await done;
  assert.deepEqual(asked(), ['a.test', 'dead.test', 'b.test']);
});
