/** Tests an elector whose credentials do not match the cluster that it is configured to join. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { createLogger } from '@herald/program/log';
import { eventually, startEtcd } from '@herald/testbed';
import { newContestant } from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';
import { MembershipCheck } from './membership-check.ts';

test('P1: a refusal by another member disqualifies an elector only during the first seconds after its start', () => {
  let nowMs = 0;
  const gossip: { refusal: string | undefined } = { refusal: undefined };
  const logger = createLogger({ name: 'test', level: 'silent' });
  const outsider = new MembershipCheck(gossip, logger, () => nowMs);
  const isOut = (refusal?: string): boolean => {
    gossip.refusal = refusal;
    return outsider.check() !== undefined;
  };
  assert.deepEqual([isOut(), isOut('wrong cluster')], [false, true]);
  const other = new MembershipCheck(gossip, logger, () => nowMs);
  nowMs = 60_000;
  gossip.refusal = undefined;
  assert.equal(other.check(), undefined);
  gossip.refusal = 'wrong cluster';
  assert.equal(other.check(), undefined);
});

test('P1: an elector that the cluster has refused becomes permanently eligible once it is admitted', async () => {
  await using etcd = await startEtcd();
  const gossip = new MemoryGossip(parseNodeId('tier'));
  gossip.refusal = '10.0.0.1:7400: wrong cluster';
  await using outsider = await newContestant({
    name: 'outsider',
    endpoint: etcd.endpoint,
    gossip,
    ttlSeconds: 10,
  });
  const { candidacy } = outsider;
  await using insider = await newContestant({
    name: 'insider',
    endpoint: etcd.endpoint,
    gossip: new MemoryGossip(parseNodeId('other')),
  });
  await eventually('the other one to lead', () => insider.candidacy.isLeader());
  assert.deepEqual([candidacy.state, candidacy.epoch], ['joining', 0n]);
  assert.match(candidacy.trouble, /^the cluster refuses this elector.*: 10\.0\.0\.1:7400: wrong/);

  gossip.refusal = undefined;
  await eventually('it to be a standby', () => candidacy.state === 'waiting');
  assert.equal(candidacy.trouble, '');
  gossip.refusal = '10.0.0.2:7400: a newcomer with the wrong keys';
  await insider.runtime.close();
  await eventually('it to lead', () => candidacy.isLeader());
});
