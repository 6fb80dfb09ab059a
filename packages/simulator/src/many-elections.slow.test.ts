/** One elector leads so many elections that members ask only for a sample of its late renewals. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseElectionName } from '@herald/core';
import { Stage } from './stage.ts';

const elections = Array.from({ length: 110 }, (_, n) => parseElectionName(`shard-${n}`));

/** A formed fleet, in which the first elector renews all elections at this pace. */
function fleet(seed: number, pace = { everyMs: 1_000 }): Stage {
  const stage = new Stage({ nodes: 12, seed });
  stage.form();
  for (const election of elections) stage.etcd.runService(election, 0, pace);
  stage.wait(3_500);
  return stage;
}

const repairsIn = ({ simulation }: Stage): number =>
  simulation.members.reduce((sum, { engine }) => sum + engine.pushesSent.repair, 0);

describe('P14.7: with many elections of one elector', () => {
  it('P3.5: no record expires if the relays of the tree vanish', () => {
    const stage = fleet(1);
    const before = repairsIn(stage);
    const relays = stage.simulation.members.filter(
      ({ engine, index }) => index > 2 && engine.links().filter(({ eager }) => eager).length > 1,
    );
    for (const { index } of relays.slice(0, 3)) stage.simulation.kill(index, 'machine');
    // The simulation throws if a record expires that had a path.
    stage.wait(4_000);
    assert.ok(repairsIn(stage) - before >= elections.length, 'the tree was cut');
  });

  it('renewals that are merely slow are not sent twice', () => {
    const pace = { everyMs: 1_000 };
    const stage = fleet(1, pace);
    const before = repairsIn(stage);
    pace.everyMs = 2_600;
    stage.wait(7_000);
    assert.equal(repairsIn(stage) - before, 0);
  });
});
