/** Starts of `herald once` that do not fall on a due time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { Schedule } from '../jobs/index.ts';
import { describeSkip, isSameStart, startOf } from './once-start.ts';

const nightly = new Schedule('0 3 * * *');
const dueMs = Date.parse('2027-03-01T03:00:00Z');
const minute = 60_000;

test('a start up to 30 s before a due time belongs to that due time', () => {
  const starts = [-30_001, -30_000, -1, 0, 1].map((ms) => startOf(nightly, dueMs + ms) - dueMs);
  assert.deepEqual(starts, [-30_001, 0, 0, 0, 1]);
});

test('a start that runs nothing is silent only if a run began within five minutes', () => {
  const last = { dueMs, begunMs: dueMs, attempt: 1, by: parseNodeId('db-1'), epoch: 7n };
  const isSame = (called: number, now = called) => isSameStart(last, dueMs + called, dueMs + now);
  assert.ok(isSame(5 * minute));
  assert.ok(isSame(-5 * minute), 'the clock of the other machine is ahead');
  assert.ok(isSame(-20 * minute, 0), 'it began while this process waited');
  assert.ok(!isSame(-5 * minute - 1) && !isSame(5 * minute + 1));
  assert.match(
    describeSkip(nightly, last, dueMs + 5 * minute + 1),
    /^'0 3 \* \* \*' in UTC is next due at 2027-03-02T03:00:00Z, and its last run began at 2027-03-01T03:00:00Z on db-1\. .*--timezone/,
  );
});
