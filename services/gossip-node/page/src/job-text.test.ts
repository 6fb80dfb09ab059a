import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jobText } from './job-text.ts';

test('the text of a job says how its last run ended, and when the next one is due', () => {
  const hour = 3_600_000;
  const last = { dueMs: 3 * hour, electorId: 'db-1', result: 'failed' } as const;
  const job = { election: 'nightly', last, nextDueMs: 27 * hour };
  assert.equal(jobText(job, 8 * hour), 'Job failed on db-1, due 5 h ago; next in 19 h');
  assert.equal(
    jobText({ election: 'nightly', nextDueMs: hour }, hour + 600_000),
    'Job has not run yet; overdue for 10 min',
  );
  assert.equal(
    jobText({ election: 'nightly', heldBy: 'alice' }, hour),
    'Job has not run yet; held by alice',
  );
});
