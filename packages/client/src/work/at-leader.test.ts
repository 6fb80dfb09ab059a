import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Attempt } from '../base/attempts.ts';
import { NotLeaderError } from '../call/work-failure.ts';
import { WatchedFleet } from '../test-support/fleet.ts';

for (const [outcome, hasFailed, epoch] of [
  ['fails at the old leader looks up the new leader at another member', true, 2n],
  ['succeeds causes no extra lookup', false, 1n],
] as const) {
  test(`P13.1: if the watched node has an outdated record, a call that ${outcome}`, async () => {
    await using fleet = new WatchedFleet({ nodes: 3 });
    await fleet.start(20_000);
    fleet.cutOff.add(fleet.watched);
    fleet.elect(2);
    const refused = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
    // The call ends before the next renewal is due, so only its failure can cause a check.
    const call = fleet.client.withLeader(
      (leader) => (hasFailed && leader.epoch === 1n ? Promise.reject(refused) : leader.epoch),
      { idempotent: true, timeoutMs: 900 },
    );
    const [ranAt, { questions }] = await Promise.all([call, fleet.costOf(900)]);
    assert.deepEqual([ranAt, questions > 0], [epoch, hasFailed]);
  });
}

for (const [when, roundTripMs] of [
  ['during the back-off', 1],
  ["during the call's own lookup", 40],
] as const) {
  test(`a check at another member that finds the leader ${when} is among the attempts`, async () => {
    const reported: Attempt[] = [];
    const hooks = { onAttempt: (attempt: Attempt) => void reported.push(attempt) };
    await using fleet = new WatchedFleet({ nodes: 3, roundTripMs, hooks });
    await fleet.start(20_000);
    fleet.cutOff.add(fleet.watched);
    fleet.elect(2);
    const call = fleet.client.withLeader((leader) => {
      if (leader.epoch === 1n) throw new NotLeaderError('refused', { epoch: 2n });
      return leader;
    });
    const [{ attempts, source }] = await Promise.all([call, fleet.costOf(900)]);
    const winners = attempts.filter(({ outcome }) => outcome === 'current');
    assert.deepEqual(
      winners.map(({ endpoint }) => endpoint),
      [source.endpoint],
    );
    assert.equal(reported.filter((attempt) => attempt === winners[0]).length, 1);
  });
}
