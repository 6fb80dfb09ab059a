/** An elector that has not the keys of the cluster that it is to join. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { createLogger } from '@herald/program/log';
import { eventually, startEtcd } from '@herald/testbed';
import { newContestant } from '../testing/contest.ts';
import { MemoryTier } from '../testing/memory-tier.ts';
import { MembershipCheck } from './membership-check.ts';

test('P1: a refusal counts for some seconds after the start, and no newcomer ends a leadership later', () => {
  let nowMs = 0;
  const tier: { refusal: string | undefined } = { refusal: undefined };
  const logger = createLogger({ name: 'test', level: 'silent' });
  const outsider = new MembershipCheck(tier, logger, () => nowMs);
  const isOut = (refusal?: string): boolean => {
    tier.refusal = refusal;
    return outsider.refusal !== undefined;
  };
  assert.deepEqual([isOut(), isOut('wrong cluster')], [false, true]);
  const other = new MembershipCheck(tier, logger, () => nowMs);
  nowMs = 60_000;
  tier.refusal = undefined;
  assert.equal(other.refusal, undefined);
  tier.refusal = 'wrong cluster';
  assert.equal(other.refusal, undefined);
});

test('P1: an elector that every member refuses does not stand until one lets it in, and then for good', async () => {
  await using etcd = await startEtcd();
  const tier = new MemoryTier(parseNodeId('tier'));
  tier.refusal = '10.0.0.1:7400: wrong cluster';
  await using outsider = await newContestant({
    name: 'outsider',
    endpoint: etcd.endpoint,
    tier,
    ttlSeconds: 10,
  });
  const { candidacy } = outsider;
  await using insider = await newContestant({
    name: 'insider',
    endpoint: etcd.endpoint,
    tier: new MemoryTier(parseNodeId('other')),
  });
  await eventually('the other one to lead', () => insider.candidacy.isLeader());
  assert.deepEqual([candidacy.state, candidacy.epoch], ['joining', 0n]);
  assert.match(candidacy.trouble, /^the cluster refuses this elector.*: 10\.0\.0\.1:7400: wrong/);

  tier.refusal = undefined;
  await eventually('it to stand in line', () => candidacy.state === 'waiting');
  assert.equal(candidacy.trouble, '');
  tier.refusal = '10.0.0.2:7400: a newcomer with the wrong keys';
  await insider.campaigns.close();
  await eventually('it to lead', () => candidacy.isLeader());
});
