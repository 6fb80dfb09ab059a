/** Tests of the error messages when the client rejects the records that nodes send. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LeaderRecord } from '@herald/core';
import {
  claim,
  failureOf,
  fixture,
  vacancy,
  version,
  type Fixture,
} from '../test-support/fixture.ts';

const setBack =
  /refuses the leader l\d+ at epoch .*etcd was wiped.*herald lineage raise --at-least/;

/** Watches `record` for 5 s, and returns the list that collects the `onTrouble` reports. */
async function follow(f: Fixture, record: LeaderRecord): Promise<string[]> {
  const troubles: string[] = [];
  f.network.at('a:1').hold(record);
  f.client.watchLeader({ onTrouble: ({ code, message }) => troubles.push(`${code}: ${message}`) });
  await f.clock.advance(5_000);
  return troubles;
}

async function failure(f: Fixture, call: Promise<unknown>): Promise<string> {
  const failed = failureOf(call);
  await f.clock.advance(6_000);
  const { code, message } = await failed;
  return `${code}: ${message}`;
}

for (const [name, before, after, code, lineage] of [
  ['a vacancy', vacancy(12), claim(2), 'NO_LEADER', 1],
  ['a vacancy of the same epoch', vacancy(2), claim(2), 'NO_LEADER', 1],
  ['a former leader', claim(12), claim(2), 'EXPIRED', 1],
  ['a former leader of the same epoch', claim(2, { renewal: 90 }), claim(2), 'EXPIRED', 1],
  ['a later lineage', { ...claim(2), version: version(2, 2, 0, 3) }, claim(9), 'EXPIRED', 4],
] as const) {
  test(`after etcd lost its history, errors give the cause and the remedy (cached record: ${name})`, async (t) => {
    const emitWarning = t.mock.method(process, 'emitWarning', () => undefined);
    await using f = fixture({ seeds: ['a:1'], timeoutMs: 5_000 });
    const troubles = await follow(f, before);
    f.network.at('a:1').hold(after);
    const message = await failure(f, f.client.getLeader());
    assert.match(message, new RegExp(`^${code}: the epochs of payments .* ${lineage}$`));
    assert.match(message, setBack);
    assert.match(
      await failure(
        f,
        f.client.withLeader(() => 1),
      ),
      setBack,
    );
    assert.match(await failure(f, f.client.fetch('/')), setBack);
    assert.equal(troubles.filter((each) => each.startsWith(code)).length, 1);
    const warnings = emitWarning.mock.calls.map(({ arguments: [text] }) => String(text));
    assert.equal([...troubles, ...warnings].filter((each) => setBack.test(each)).length, 1);

    f.network.at('a:1').hold({ ...vacancy(2), version: version(2, 3, 0, lineage) });
    assert.match(await failure(f, f.client.getLeader()), /nobody leads .*members\)$/);
  });
}

test('an old record from a lagging node is not mistaken for etcd data loss', async () => {
  await using f = fixture({ seeds: ['a:1', 'b:1'], timeoutMs: 5_000 });
  f.network.at('b:1').hold(claim(11, { validityMs: 60_000 }));
  await follow(f, vacancy(12));
  assert.ok(f.network.questions.some(({ endpoint }) => endpoint === 'b:1'));
  assert.match(await failure(f, f.client.getLeader()), /nobody leads .*members\)$/);
});

test('if allowTargets rejects the next leader, the NO_LEADER message mentions that', async () => {
  await using f = fixture({ seeds: ['a:1', 'b:1'], timeoutMs: 5_000, allowTargets: ['x:1'] });
  f.network.at('b:1').hold(vacancy(12));
  await follow(f, vacancy(12));
  f.network.at('b:1').hold(claim(14));
  await f.clock.advance(60_000);
  assert.match(await failure(f, f.client.getLeader()), /^NO_LEADER: .*allowTargets does not allow/);
});
