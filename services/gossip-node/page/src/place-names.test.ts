import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { placeNames } from './place-names.ts';

describe('names of dots', () => {
  const name = (text: string, x: number, y: number) => ({
    text,
    width: 40,
    gap: 12,
    dot: { x, y },
  });

  it('are placed outwards, else inwards, else not at all', () => {
    const names = [name('a', 300, 0), name('b', 305, 5), name('c', 310, 0), name('d', 100, 0)];
    assert.deepEqual(placeNames(names, [], 400), [
      { text: 'a', x: 312, y: 0 },
      { text: 'b', x: 253, y: 5 },
      { text: 'd', x: 48, y: 0 },
    ]);
  });

  it('cover no dot', () => {
    assert.deepEqual(placeNames([name('a', 300, 0)], [{ x: 330, y: 3 }], 400), [
      { text: 'a', x: 248, y: 0 },
    ]);
  });

  it('stay inside the picture', () => {
    assert.deepEqual(placeNames([name('a', 30, 0), name('b', 370, 0)], [], 400), [
      { text: 'a', x: 42, y: 0 },
      { text: 'b', x: 318, y: 0 },
    ]);
  });
});
