import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countSpoiled, overlapMs, type Span } from './costs.ts';

function span(process: number, beginMs: number, endMs: number, more: Partial<Span> = {}): Span {
  return { process, kind: 'piece', id: `${beginMs}`, beginMs, endMs, isComplete: true, ...more };
}

test('only work of different processes overlaps', () => {
  const own = [span(1, 0, 100), span(1, 50, 150)];
  assert.equal(overlapMs([...own, span(2, 150, 200)]), 0);
  assert.equal(overlapMs([...own, span(2, 90, 200)]), 60);
});

test('work that was cut off or repeated is spoiled', () => {
  const twice = [span(1, 0, 1, { id: 'a' }), span(2, 2, 3, { id: 'a' })];
  assert.equal(countSpoiled([...twice, span(2, 4, 5), span(2, 6, 7, { isComplete: false })]), 2);
});
