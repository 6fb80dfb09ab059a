/** Tests the hash function that members use to compare their data. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { hashOf } from './hash.ts';

describe('hash', () => {
  it('the hash depends on the text, the numbers (including bits above 32) and their order', () => {
    const hashes = [
      hashOf('a'),
      hashOf('b'),
      hashOf('a', 0),
      hashOf('a', 1),
      hashOf('a', 1, 2),
      hashOf('a', 2, 1),
      hashOf('a', 2 ** 32 + 1),
      hashOf('a', 2 ** 40),
    ];
    assert.equal(new Set(hashes).size, hashes.length);
  });

  it('similar inputs collide about as rarely as random hashes', () => {
    const seen = new Set<number>();
    for (let name = 0; name < 1000; name++) {
      for (let n = 0; n < 300; n++) seen.add(hashOf(`node-${name}`, n) | 0);
    }
    const byChance = 3e5 ** 2 / 2 ** 33;
    const collisions = 3e5 - seen.size;
    assert.ok(collisions < 2 * byChance, `${collisions} collisions, ${byChance} by chance`);
  });
});
