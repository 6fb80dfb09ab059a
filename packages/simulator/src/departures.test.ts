/** Most of a fleet stops at once. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Stage } from './stage.ts';
import { stopTogether } from './test-support/stop-together.ts';

for (const withinMs of [0, 1_500]) {
  it(`P14.8: 58 of 60 nodes that stop within ${withinMs} ms are listed as left, but not one that crashes`, () => {
    assert.deepEqual(stopTogether({ nodes: 60, seed: 9 }, 58, withinMs), [
      '58 left, 1 unreachable',
    ]);
  });
}

it('P14.8: neither an elector nor a node of a small cluster waits before it exits', () => {
  const lingering = (nodes: number): string[] => {
    const stage = new Stage({ nodes, seed: 1, formed: true });
    stage.form();
    const members = stage.simulation.members.filter(({ engine }) => engine.lingerMs > 0);
    return [...new Set(members.map(({ contact }) => contact.role))];
  };
  assert.deepEqual([lingering(2), lingering(3)], [[], ['node']]);
});

it('a census does not count a node that is leaving', () => {
  const stage = new Stage({ nodes: 7, seed: 1, formed: true });
  stage.form();
  const { simulation } = stage;
  const counts: number[] = [];
  simulation.observers.push({
    stepped: (_member, _input, effects) => {
      for (const each of effects)
        if (each.kind === 'counted') counts.push(each.census.counted, each.census.applied);
    },
  });
  simulation.leave(9);
  stage.wait(100);
  const asked = simulation.host(0);
  asked.feed({ kind: 'count', election: asked.engine.elections()[0]!, details: false });
  stage.wait(200);
  assert.deepEqual(counts, [9, 9]);
});

it('a scenario does not pick a node that is leaving', () => {
  const stage = new Stage({ nodes: 3, seed: 1, formed: true });
  stage.form();
  stage.simulation.leave(4);
  assert.ok(stage.simulation.host(4).alive);
  assert.deepEqual(stage.someNodes(Infinity).toSorted(), [3, 5]);
});
