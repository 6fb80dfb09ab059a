import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseElectionName, type Census, type ElectionName } from '@herald/core';
import { MemberError } from '../base/errors.ts';
import { SharedCounts } from './shared-counts.ts';
import { leaderRecord, testElection } from '../test-support/members.ts';

const { version } = leaderRecord(7);

function censusOf(election: ElectionName, counted: number): Census {
  return { election, version, counted, applied: 0, behind: [], entries: [] };
}

const isRefusal =
  (code: string) =>
  (error: unknown): boolean =>
    error instanceof MemberError && error.code === code;

describe('SharedCounts', () => {
  it('reuses a convergence query that is running or ended less than a second ago', async (t) => {
    t.mock.timers.enable({ apis: ['setTimeout'] });
    const started: boolean[] = [];
    const counts = new SharedCounts((_election, details) => started.push(details));
    const asked = [1, 2].map(() => counts.ask(testElection, false, version));
    const detailed = counts.ask(testElection, true, version);
    assert.deepEqual(started, [false, true]);
    const first = censusOf(testElection, 7);
    counts.finish(first, false);
    counts.finish(censusOf(testElection, 8), true);
    assert.deepEqual(await Promise.all(asked), [first, first]);
    assert.equal((await detailed).counted, 8);
    t.mock.timers.tick(999);
    assert.equal(await counts.ask(testElection, false, version), first);
    t.mock.timers.tick(1);
    void counts.ask(testElection, false, version);
    assert.deepEqual(started, [false, true, false]);
  });

  it('starts a new convergence query after a leader change, but not after a renewal', async () => {
    let started = 0;
    const counts = new SharedCounts(() => started++);
    const first = counts.ask(testElection, false, version);
    counts.finish(censusOf(testElection, 7), false);
    await first;
    await counts.ask(testElection, false, leaderRecord(7, { renewal: 1 }).version);
    assert.equal(started, 1);
    void counts.ask(testElection, false, leaderRecord(8).version);
    assert.equal(started, 2);
  });

  it('rejects requests when too many convergence queries are running, and after close()', async () => {
    let started = 0;
    const counts = new SharedCounts(() => started++);
    const running = Array.from({ length: 100 }, (_, index) =>
      counts.ask(parseElectionName(`e${index}`), false, version),
    );
    const settled = Promise.allSettled(running);
    await assert.rejects(running.at(-1)!, isRefusal('TOO_MANY_COUNTS'));
    assert.ok(started < 10, 'what every member passes on in a second');
    counts.close();
    await assert.rejects(running[0]!, isRefusal('CLOSED'));
    await assert.rejects(counts.ask(testElection, false, version), isRefusal('CLOSED'));
    await settled;
  });
});
