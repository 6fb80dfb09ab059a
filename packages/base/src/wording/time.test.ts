import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '@herald/testbed/properties';
import { formatMoment, formatSpan } from './time.ts';

const unitsMs = { ms: 1, s: 1_000, min: 60_000, h: 3_600_000, days: 86_400_000 };

function parse(text: string): number {
  const parts = [...text.matchAll(/([\d.]+) (\w+)/g)];
  const toMs = ([, count, unit]: string[]): number =>
    Math.round(Number(count) * unitsMs[unit as keyof typeof unitsMs]);
  return parts.reduce((sum, part) => sum + toMs(part), 0);
}

test('formatSpan chooses readable units, from milliseconds to days', () => {
  const texts = {
    0: '0 ms',
    3: '3 ms',
    3.24: '3.2 ms',
    640: '640 ms',
    999.7: '1.0 s',
    2_440: '2.4 s',
    9_970: '10 s',
    59_400: '59 s',
    59_970: '1 min',
    79_000: '1 min 19 s',
    3_599_900: '1 h',
    11_100_000: '3 h 5 min',
    212_400_000: '2 days 11 h',
    1_100_000_000: '13 days',
  };
  for (const [ms, text] of Object.entries(texts)) assert.equal(formatSpan(Number(ms)), text);
});

test('formatSpan is accurate to 5 % and respects the rounding direction', async () => {
  const anyScale = fc.nat(11_000).map((power) => Math.round(10 ** (power / 1_000)));
  await fc.assert(
    fc.property(anyScale, (ms) => {
      assert.ok(Math.abs(parse(formatSpan(ms)) - ms) <= ms / 20);
      assert.ok(parse(formatSpan(ms, 'down')) <= ms && ms <= parse(formatSpan(ms, 'up')));
    }),
    { numRuns: 2_000 },
  );
});

test('formatMoment returns "unknown" for an out-of-range timestamp', () => {
  assert.equal(formatMoment(9e15, 0), 'unknown');
});
