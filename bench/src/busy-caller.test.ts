import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backlogCells, backlogOf } from './backlog-cost.ts';

test("a backlog is the calls that span the successor's start", () => {
  const call = (sentMs: number, endMs: number) => ({ sentMs, endMs });
  const calls = [call(0, 90), call(10, 130), call(99, 180), call(101, 900)];
  assert.deepEqual(backlogOf(calls, 100, 7), { waiting: 2, answeredMs: 80, connections: 7 });
});

test('a collapse is shown beside the median, and does not count as a quick answer', () => {
  const good = { failed: 2, backlog: { waiting: 900, answeredMs: 1_200, connections: 40 } };
  const backlog = { waiting: 0, answeredMs: 0, connections: 40 };
  const cells = backlogCells([good, { failed: 9_000, failure: 'timed out', backlog }, good]);
  assert.deepEqual(cells, ['2 (9,000), 1 not recovered', '900', '1.20 s', '40']);
  assert.equal(backlogCells([{ failed: 9_000, backlog }])[2], '–');
});
