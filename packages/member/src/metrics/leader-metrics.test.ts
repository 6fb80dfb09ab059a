import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseElectionName, parseNodeId, type HeldRecord, type LeaderRecord } from '@herald/core';
import { encodeRecord } from '@herald/wire';
import { Registry } from 'prom-client';
import { LeaderMeter } from './leader-metrics.ts';
import { Metrics } from './metrics.ts';
import { register } from './registry.ts';

test('the metrics count leader changes and even brief leaderless periods, but not renewals', async () => {
  const registry = new Registry();
  const metrics = new Metrics();
  const meter = new LeaderMeter(metrics);
  const election = parseElectionName('payments');
  const issuer = parseNodeId('a');
  let nowMs = 100_000;
  let held: HeldRecord | undefined;
  meter.expose({ elections: () => [election], held: () => held, nowMs: () => nowMs });
  register(registry, metrics);
  const apply = (record: LeaderRecord, isChange: boolean): void => {
    held = { sealed: encodeRecord(record), appliedAtMs: nowMs, ageAtApplyMs: 100, hops: 1 };
    meter.applied(held, isChange);
  };
  const lead = (epoch: bigint, renewal: number): void => {
    const version = { lineage: 0, epoch, sequence: epoch, renewal };
    const leader = { id: issuer, address: '127.0.0.1:1', metadata: {} };
    const isChange = renewal === 0;
    apply({ kind: 'leader', election, version, issuer, validityMs: 3_100, leader }, isChange);
  };
  const metric = async (name: string): Promise<number> => {
    const text = await registry.getSingleMetricAsString(`herald_leader_${name}`);
    return Number(text.split(' ').at(-1));
  };

  lead(7n, 0);
  assert.match(await registry.getSingleMetricAsString('herald_news_hops'), /_count\S* 1$/);
  nowMs += 1_000;
  lead(7n, 1);
  nowMs += 3_000;
  assert.equal(await metric('missing_seconds_total'), 0, 'its last word is still true');
  nowMs += 60;
  assert.equal(await metric('missing_seconds_total'), 0.06);
  assert.equal(await metric('unheard_seconds_total'), 3.16);
  assert.equal(await metric('valid_seconds'), 0);
  lead(9n, 0);
  nowMs += 1_000;
  const version = { lineage: 0, epoch: 9n, sequence: 10n, renewal: 0 };
  apply({ kind: 'vacancy', election, version, issuer }, true);
  nowMs += 40;
  lead(11n, 0);
  nowMs += 500;
  assert.equal(await metric('missing_seconds_total'), 0.1);
  assert.equal(await metric('unheard_seconds_total'), 3.3);
  assert.equal(await metric('changes_total'), 3);
  assert.equal(await metric('epoch'), 11);
  assert.equal(await metric('valid_seconds'), 2.5);
});
