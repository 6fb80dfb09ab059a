import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fc } from '@herald/testbed/properties';
import type { CensusEntry } from './contract.ts';
import { dotsOf } from './dots.ts';
import { madeUpFleet } from './test-support/made-up-fleet.ts';
import { treePositions } from './tree.ts';

const id = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f', 'g');
/** Arbitrary answers: cycles, unknown parents, members that are their own parent, duplicate names. */
const entry: fc.Arbitrary<CensusEntry> = fc.record(
  { nodeId: id, hops: fc.nat(255), ageMs: fc.nat(1_000), parent: id },
  { requiredKeys: ['nodeId', 'hops', 'ageMs'] },
);

describe('the picture of the tree', () => {
  it('shows every member once, never closer to the centre than its parent', async () => {
    await fc.assert(
      fc.property(fc.array(entry), id, (entries, leaderId) => {
        const positions = treePositions(entries, leaderId);
        const names = positions.map((position) => position.entry.nodeId);
        assert.deepEqual(names.sort(), [...new Set(entries.map(({ nodeId }) => nodeId))].sort());
        assert.equal(
          positions.filter(({ ring }) => ring === 0).length,
          Math.min(1, entries.length),
        );
        for (const { ring, angle, parent, entry } of positions) {
          assert.ok(Number.isFinite(angle));
          if (parent === undefined) continue;
          assert.equal(parent.entry.nodeId, entry.parent);
          assert.ok(ring >= parent.ring);
        }
      }),
    );
  });

  it('has the leader in the centre, rings by hops, and members that do not know outside', () => {
    const { census, members } = madeUpFleet(100);
    const dots = dotsOf(census, members, 'elector-1');
    assert.equal(dots.length, 100);
    assert.equal(dots.find(({ ring }) => ring === 0)?.id, 'elector-1');
    const aware = dots.filter(({ arrivalMs }) => arrivalMs !== undefined);
    assert.ok(aware.every(({ ring, hops }) => ring === hops));
    const outside = dots.filter(({ arrivalMs }) => arrivalMs === undefined);
    assert.deepEqual(
      outside.map(({ standing }) => standing),
      ['unreachable', 'unreachable'],
    );
    assert.ok(outside.every(({ ring }) => aware.every((dot) => dot.ring < ring)));
  });

  it('keeps the position of a member that is silent now, and no longer shows it as aware', () => {
    const { census, members } = madeUpFleet(30);
    const entries = census.entries.filter(({ nodeId }) => nodeId !== 'elector-2');
    const dots = dotsOf({ ...census, entries }, members, 'elector-1', census.entries);
    const silent = dots.find(({ id }) => id === 'elector-2');
    assert.deepEqual([silent?.ring, silent?.isAware], [1, false]);
    assert.ok(dots.some(({ parent, isAware }) => parent === silent && isAware));
  });

  it('groups a large fleet by zone, or by the path of the news', () => {
    const zoned = madeUpFleet(5_000);
    const dots = dotsOf(zoned.census, zoned.members, 'elector-1');
    assert.deepEqual(dots.map(({ id }) => id).sort(), [
      'elector-1',
      'not reached',
      'zone a',
      'zone b',
      'zone c',
    ]);
    const total = (each: typeof dots) => each.reduce((sum, { count }) => sum + count, 0);
    assert.equal(total(dots), 5_000);

    const plain = madeUpFleet(5_000, 17, []);
    const ways = dotsOf(plain.census, plain.members, 'elector-1');
    assert.ok(ways.some(({ id }) => id === 'by elector-2'));
    assert.equal(total(ways), 5_000);
  });
});
