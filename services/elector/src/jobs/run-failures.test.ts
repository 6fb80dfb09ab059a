import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { format } from 'node:util';
import { parseElectionName } from '@herald/core';
import { silentLogger } from '@herald/program/embedding';
import { ManualClock } from '../memory/manual-clock.ts';
import { CommandFailed } from './command-outcome.ts';
import type { DueRun } from './job-plan.ts';
import { jobLogger, withReports } from './run-failures.ts';

class SetClock extends ManualClock {
  ms = 0;
  override nowMs(): number {
    return this.ms;
  }
}

/** What a run without a logger writes to standard error. */
async function saidBy(
  { mock }: TestContext,
  work: (clock: SetClock, leadership: AbortController) => unknown,
): Promise<string> {
  const said = mock.method(console, 'error', () => undefined);
  const [clock, leadership] = [new SetClock(1), new AbortController()];
  const { signal } = leadership;
  const run = { due: new Date(0), attempt: 1, signal, isLeader: () => !signal.aborted } as DueRun;
  const logger = jobLogger(silentLogger, parseElectionName('nightly'));
  const reported = withReports(() => work(clock, leadership), { clock, logger, retry: true });
  await reported(run).catch(() => undefined);
  said.mock.restore();
  return said.mock.calls.map((call) => format(...(call.arguments as unknown[]))).join('\n');
}

test("without a logger, a job's error goes to standard error with its stack", async (context) => {
  const said = await saidBy(context, function closeAccounts() {
    throw new TypeError('no account');
  });
  assert.match(
    said,
    /^herald: job nightly due 1970-\S+ run threw an error: TypeError: no account\n +at closeAccounts/,
  );
});

test("an exit code, or the abort of the run's own signal, is not reported as an error", async (context) => {
  assert.equal(await saidBy(context, () => Promise.reject(new CommandFailed('exit code 3'))), '');
  const said = await saidBy(context, (_, leadership) => {
    leadership.abort(new Error('over'));
    leadership.signal.throwIfAborted();
  });
  assert.equal(said, '');
});

test('a run that blocks the event loop is reported once, if that costs the lease', async (context) => {
  assert.equal(await saidBy(context, (clock) => (clock.ms += 1_500)), '');
  const said = await saidBy(context, (clock, leadership) => {
    clock.ms += 5_000;
    leadership.abort();
  });
  assert.match(said, /^.*event loop was blocked.* for 5\.0 s.*retry runs it up to three times.*$/);
});
