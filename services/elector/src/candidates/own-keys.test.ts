import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyHead, KeysRead } from '../etcd/etcd.ts';
import { isGone, shouldReadIncrementally, provesNoDeletion, ownKeysOf } from './own-keys.ts';

const leaseId = 0xabn;

function head(key: string, createRevision: bigint, modRevision = createRevision): KeyHead {
  return { key, createRevision, modRevision };
}

function read(revision: bigint, keys: readonly KeyHead[], count = keys.length): KeysRead {
  return { clusterId: '1', raftTerm: '2', markKey: undefined, revision, keys, count };
}

test('P1.4: isGone() is true if a read made after the key was created shows it missing or recreated', () => {
  for (const [what, shown, expected] of [
    ['there', read(9n, [head('p/ab', 5n, 8n)]), false],
    ['not created yet', read(4n, []), false],
    ['missing at its own revision', read(5n, []), true],
    ['deleted', read(9n, [head('q/ab', 5n)]), true],
    ['created again', read(9n, [head('p/ab', 7n)]), true],
  ] as const)
    assert.equal(isGone(ownKeysOf(leaseId, shown), 'p/ab', 5n), expected, what);
});

test('P1.4: an incremental read rules out deletions only if the key count grew by the number of new keys', () => {
  const last = ownKeysOf(leaseId, read(9n, [head('p/ab', 5n), head('p/cd', 9n)]));
  for (const [what, shown, expected] of [
    ['no change', read(12n, [], 2), true],
    ['a new key', read(12n, [head('p/ef', 10n)], 3), true],
    ['a changed key', read(12n, [head('p/cd', 9n, 11n)], 2), true],
    ['a deleted key', read(12n, [], 1), false],
    ['a new key and a deleted one', read(12n, [head('p/ef', 10n)], 2), false],
    ['another Raft term', { ...read(12n, [], 2), raftTerm: '3' }, false],
  ] as const)
    assert.equal(provesNoDeletion(last, shown), expected, what);
});

test('P1.6: renewals do not list a long name again', () => {
  const short = ownKeysOf(leaseId, read(9n, [head('p/ab', 5n)]));
  const long = ownKeysOf(leaseId, read(9n, [head('x'.repeat(9_000), 5n)]));
  const later = ownKeysOf(leaseId, read(10n, [], 1), long);
  assert.deepEqual([short, long, later].map(shouldReadIncrementally), [false, true, true]);
});

test('an incremental read updates the keys of the lease and the highest mod revision', () => {
  const first = ownKeysOf(leaseId, read(9n, [head('p/cab', 8n), head('p/ab', 5n)]));
  const second = ownKeysOf(leaseId, read(10n, [], 2), first);
  const third = ownKeysOf(leaseId, read(12n, [head('q/ab', 11n)], 3), second);
  assert.deepEqual([first.changedAt, second.changedAt, third.changedAt], [8n, 8n, 11n]);
  assert.deepEqual([...third.heads.keys()], ['p/ab', 'q/ab']);
});

test('reads are incremental only if there are more than 64 keys', () => {
  const [few, many] = [64, 65].map((count) => ownKeysOf(leaseId, read(9n, [], count)));
  assert.deepEqual([undefined, few, many].map(shouldReadIncrementally), [false, false, true]);
});
