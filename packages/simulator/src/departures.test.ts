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
