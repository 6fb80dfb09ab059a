import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress, parseElectionName, parseNodeId } from '@herald/core';
import { formatProposal } from '../candidates/candidate.ts';
import { formatEntries } from './entries.ts';
import { readHistory } from './read.ts';

for (const [successor, isMember, summary] of [
  ['an elector, which is about to record it', true, ''],
  ['herald once, which records nothing', false, 'vanished'],
] as const) {
  test(`P16.3: the cause of a crash, if the successor is ${successor}`, async () => {
    const electorAddress = parseAddress('b:7400');
    const profile = { id: parseNodeId('b'), address: 'b:80', electorAddress, metadata: {} };
    const value = formatProposal({ ...profile, isMember, priority: 0, ttlSeconds: 3 });
    const key = { key: 'c/e/1', value, leaseId: 1n, createRevision: 9n, modRevision: 9n };
    const crashed = {
      id: parseNodeId('a'),
      token: { lineage: 0, epoch: 5n },
      beganMs: 1_000,
      former: undefined,
      end: undefined,
    };
    const etcd = {
      get: async () => ({ value: formatEntries([crashed]) }),
      readKeys: async () => ({ keys: [key] }),
      readValues: async () => [key],
    };
    const asked = { clusterPath: 'c', election: parseElectionName('e'), etcd: etcd as never };
    const { leaderships } = await readHistory(asked, 60_000);
    assert.equal(leaderships[0]?.end?.summary, summary);
  });
}
