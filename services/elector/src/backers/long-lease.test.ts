import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ElectorError } from '../errors.ts';
import { BackedLease } from './long-lease.ts';

/** Renews a fresh long lease once. `answers` has, for each lease, etcd's Raft term or its error. */
function renew(answers: Record<string, string | Error>) {
  const etcd = {
    renew({ leaseId, ttlMs }: { leaseId: string; ttlMs: number }) {
      const answer = answers[leaseId];
      return answer instanceof Error
        ? Promise.reject(answer)
        : Promise.resolve({ raftTerm: answer, ttlMs });
    },
  };
  const granted = {
    pulse: { leaseId: 'pulse', ttlMs: 3_000 },
    long: { leaseId: 'long', ttlMs: 37_000 },
  };
  const holder = {
    context: { clock: { nowMs: () => 0, startTimer: () => () => undefined }, etcd },
    campaigns: [],
  };
  return new BackedLease(granted as never, 0, holder as never).renew({}, '1');
}

test('P1.15: a renewal reports the earlier Raft term of its two answers', async () => {
  assert.equal((await renew({ pulse: '1', long: '2' })).raftTerm, '1');
  assert.equal((await renew({ pulse: '2', long: '1' })).raftTerm, '1');
});

test('P1.15: without pledges, a lost pulse is a lost lease', async () => {
  const pulse = new ElectorError('LEASE_LOST', 'etcd does not know the lease');
  await assert.rejects(renew({ pulse, long: '1' }), { code: 'LEASE_LOST' });
});
