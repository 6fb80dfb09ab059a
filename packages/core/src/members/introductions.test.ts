/** How many unknown members a newcomer accepts from one neighbour. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { Bench, FakeNetwork, contacts, member } from '../test-support/fixtures.ts';

/**
 * Lets a newcomer's only neighbour introduce `count` members. Returns how many the newcomer knows
 * after each second.
 */
function joined(count: number, seconds: number, areThere: boolean): number[] {
  const [introducer, newcomer] = contacts(2);
  assert.ok(introducer !== undefined && newcomer !== undefined);
  const others = contacts(count, 'm');
  const members = others.map((of) => member(of));
  const benches = [
    new Bench({ self: introducer, members, tuning: { fanout: 0 } }),
    new Bench({ self: newcomer, seeds: [introducer], tuning: { fanout: 1, rotationMs: 0 } }),
  ];
  const network = new FakeNetwork(benches);
  if (areThere) network.others = new Set(others.map(({ address }) => address));
  return Array.from({ length: seconds }, () => {
    network.advance(1000, 20);
    return benches[1]?.engine.members().length ?? 0;
  });
}

describe('a newcomer', () => {
  it('a joining member learns of 5,000 members from one neighbour within seconds', () => {
    const known = joined(5000, 20, true);
    assert.equal(known.at(-1), 5002, known.join(' '));
  });

  it('P6: a joining member accepts only a few hundred of 5,000 fake members from one neighbour', () => {
    const known = joined(5000, 60, false);
    assert.ok((known.at(-1) ?? Infinity) < 400, known.join(' '));
  });
});
