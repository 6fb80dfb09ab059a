import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddressMap } from './address-map.ts';
import { Targets } from './targets.ts';
import { claim, fixture } from '../test-support/fixture.ts';
import { WatchedFleet } from '../test-support/fleet.ts';

test('addressMap accepts an object, a Map or a string', () => {
  const map = new Map([
    ['a:1', 'b:2'],
    ['[::1]:3', 'c:4'],
  ]);
  for (const given of [map, Object.fromEntries(map), 'a:1=b:2, [::1]:3 = c:4'])
    assert.deepEqual(parseAddressMap(given), map);
  for (const none of [undefined, null, false, ''] as const)
    assert.equal(parseAddressMap(none).size, 0);
});

test('the error for an invalid addressMap names the bad entry', () => {
  for (const [given, message] of [
    ['a:1', /host:port=host:port/],
    [{ a: 'b:2' }, /a key of addressMap/],
    [{ 'a:1': 8080 }, /addressMap\['a:1'\]/],
    [[1], /addressMap/],
    [7, /an object such as/],
  ] as const)
    assert.throws(() => parseAddressMap(given as never), { code: 'INVALID_ARGUMENT', message });
});

test('if addressMap contains a member, the client contacts only its seeds and the mapped members', async () => {
  await using fleet = new WatchedFleet({ seedCount: 1, addressMap: { 'node-5:1': 'node-6:1' } });
  await fleet.start();
  fleet.stop(fleet.watched);
  fleet.elect(2);
  assert.ok((await fleet.informedAfterMs(1_000)) < Infinity);
  const asked = new Set(fleet.network.questions.map(({ endpoint }) => endpoint));
  assert.deepEqual([...asked], ['node-0:1', 'node-6:1']);
});

test('work goes to the mapped address, while allowTargets checks the advertised address', async () => {
  await using plain = new WatchedFleet();
  await plain.start();
  const { address } = await plain.client.getLeader();
  await using fleet = new WatchedFleet({
    addressMap: { [address]: 'near:1' },
    allowTargets: [address],
  });
  await fleet.start();
  assert.equal(await fleet.client.withLeader((leader) => leader.address), 'near:1');
});

test('a redirect goes to the mapped address', async () => {
  await using f = fixture({ seeds: ['a:1'], cacheMs: 0, addressMap: { 'b:1': 'near:1' } });
  const [seed, advertised] = [f.network.at('a:1'), f.network.at('b:1').address];
  seed.hold(claim(9));
  seed.members = [advertised];
  await f.client.getLeader();
  seed.hold(claim(7));
  seed.ask = [advertised];
  f.network.at('near:1').hold(claim(11));
  const call = f.client.getLeader();
  await f.clock.advance(1_000);
  const { redirects, source } = await call;
  assert.deepEqual([source.endpoint, redirects], ['near:1', 1]);
  assert.ok(f.network.questions.every(({ endpoint }) => endpoint !== advertised));
});

test('the keys of addressMap match in any letter case', () => {
  const targets = new Targets([], undefined, parseAddressMap('Web:1=x:1,b:1=x:2'));
  assert.deepEqual(
    ['web:1', 'Web:1', 'B:1', 'C:1'].map((address) => targets.mapped(address)),
    ['x:1', 'x:1', 'x:2', 'C:1'],
  );
});

test('client options that are set to false use their defaults', async () => {
  const names = 'addressMap allowTargets timeoutMs hedgeDelayMs lastAnswerMs http'.split(' ');
  await using fleet = new WatchedFleet(Object.fromEntries(names.map((name) => [name, false])));
  await fleet.start();
  assert.equal(await fleet.client.withLeader(() => 1, { lastAnswerMs: false as never }), 1);
});
