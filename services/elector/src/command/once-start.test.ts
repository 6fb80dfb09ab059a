/** Starts of `herald once` that do not fall on a due time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { Schedule } from '../jobs/index.ts';
import { describeSkip, startOf } from './once-start.ts';

const nightly = new Schedule('0 3 * * *');
const dueMs = Date.parse('2027-03-01T03:00:00Z');
const minute = 60_000;

test('a start up to 30 s before a due time belongs to that due time', () => {
  const starts = [-30_001, -30_000, -1, 0, 1].map((ms) => startOf(nightly, dueMs + ms) - dueMs);
  assert.deepEqual(starts, [-30_001, 0, 0, 0, 1]);
});

test('a start that runs nothing is silent only if a run began within five minutes', () => {
  const last = { dueMs, begunMs: dueMs, attempt: 1, by: parseNodeId('db-1'), epoch: 7n };
  const skip = (called: number, now = called): string | undefined =>
    describeSkip(nightly, last, { calledMs: dueMs + called, nowMs: dueMs + now });
  assert.equal(skip(5 * minute), undefined);
  assert.equal(skip(-5 * minute), undefined, 'the clock of the other machine is ahead');
  assert.equal(skip(-20 * minute, 0), undefined, 'it began while this process waited');
  assert.notEqual(skip(-5 * minute - 1), undefined);
  assert.match(
    skip(5 * minute + 1) ?? '',
    /^'0 3 \* \* \*' in UTC is next due at 2027-03-02T03:00:00Z, and its last run began at 2027-03-01T03:00:00Z on db-1\. .*--timezone/,
  );
});
