import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jobText } from './job-text.ts';

test('the text of a job says how its last run ended, and when the next one is due', () => {
  const hour = 3_600_000;
  const last = { begunMs: 3 * hour, electorId: 'db-1', result: 'failed' } as const;
  const job = { isOverdue: false, last, nextDueMs: 27 * hour };
  assert.equal(jobText(job, 8 * hour), 'Job failed on db-1 (started 5 h ago); next in 19 h');
  assert.match(jobText(job, 27 * hour + 900), /; next is due$/);
  assert.equal(
    jobText({ isOverdue: true, nextDueMs: hour }, hour + 600_000),
    'Job has not run yet; overdue for 10 min',
  );
  assert.equal(
    jobText({ isOverdue: false, heldBy: 'alice' }, hour),
    'Job has not run yet; held by alice',
  );
});
