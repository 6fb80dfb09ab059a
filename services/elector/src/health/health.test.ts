/** Tests the scheduling of health checks, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { parseElectionName } from '@herald/core';
import { JumpingClock } from '../test-support/jumping-clock.ts';
import { checkerOf, failedCheck, healthOf, sharingExtraChecks } from './health.ts';

const service = () => ({ election: parseElectionName('a'), address: 'a:1' });

/** Runs health checks until there are three results. Returns the time, in seconds, of each check and each result. */
async function checkUntilThreeResults(
  intervalMs: number,
  serves: number | ((atMs: number) => boolean),
  { startMs = Infinity, takesMs = 0 } = {},
) {
  const clock = new JumpingClock();
  const [asked, results] = [[] as number[], [] as string[]];
  const ask = async () => {
    const atMs = clock.nowMs();
    asked.push(atMs / 1_000);
    if (takesMs > 0) await clock.sleep(takesMs);
    const isUp = typeof serves === 'number' ? atMs >= serves : serves(atMs);
    return isUp ? undefined : failedCheck('timeout', 'no');
  };
  const ending = new AbortController();
  const note = (what: string): void => {
    if (results.push(`${what} ${clock.nowMs() / 1_000}`) === 3) ending.abort();
  };
  const checks = healthOf(
    { intervalMs, ask },
    service,
    { clock, isStarting: () => clock.nowMs() < startMs },
    ending.signal,
  );
  const collect = async (): Promise<void> => {
    for await (const { failuresInRow, hasStarted } of checks)
      note(failuresInRow > 0 ? 'failed' : hasStarted ? 'passed' : 'passed early');
  };
  await clock.runUntil(collect());
  return { asked, results };
}

test('a starting service is checked every second until a check passes, even with a 30 s interval', async () => {
  assert.deepEqual(await checkUntilThreeResults(30_000, 2_500), {
    asked: [0, 1, 2, 3, 30],
    results: ['failed 0', 'passed early 3', 'passed 30'],
  });
});

test('a passing extra check during startup does not reschedule the next regular check', async () => {
  const { results } = await checkUntilThreeResults(10_000, (atMs) => atMs === 2_000);
  assert.deepEqual(results, ['failed 0', 'passed early 2', 'failed 10']);
});

test('a slow extra check during startup does not delay the next regular check', async () => {
  const { asked } = await checkUntilThreeResults(10_000, Infinity, {
    startMs: 10_000,
    takesMs: 3_000,
  });
  assert.deepEqual(asked, [0, 4, 10, 20]);
});

test('failed extra checks during startup are ignored', async () => {
  assert.deepEqual(await checkUntilThreeResults(3_000, 5_500), {
    asked: [0, 1, 2, 3, 4, 5, 6],
    results: ['failed 0', 'failed 3', 'passed 6'],
  });
});

test('no extra checks run if the check interval is one second', async () => {
  assert.deepEqual((await checkUntilThreeResults(1_000, 9_000)).asked, [0, 1, 2]);
});

test('extra checks stop when the startup period ends', async () => {
  assert.deepEqual(
    (await checkUntilThreeResults(30_000, 90_000, { startMs: 2_500 })).asked,
    [0, 1, 2, 30, 60],
  );
});

/** Each letter is one check: p passed, f failed, l timed out. `expected` has an x where the service is unhealthy. */
for (const [failuresMax, checks, expected] of [
  [1, 'pfppp', '.xxx.'],
  [1, 'pllplll', '......x'],
  [1, 'plf', '..x'],
  [2, 'pfpff', '....x'],
  [2, 'pfll', '...x'],
  [2, 'plf', '..x'],
  [3, 'pffpflf', '......x'],
  [5, 'plllll', '.....x'],
  [3, 'fp', 'x.'],
] as const) {
  test(`with --check-failures ${failuresMax}, the results ${checks} (pass, fail, late) give the health ${expected} (x: unhealthy)`, async () => {
    const clock = new JumpingClock();
    const findings = {
      p: undefined,
      f: failedCheck('failure', 'no'),
      l: failedCheck('timeout', 'late'),
    };
    let results = '';
    const ask = () => Promise.resolve(findings[checks[results.length] as keyof typeof findings]);
    const checker = { intervalMs: 1_000, failuresMax, ask };
    const collect = async (): Promise<void> => {
      for await (const { isHealthy } of healthOf(
        checker,
        service,
        { clock },
        new AbortController().signal,
      )) {
        results += isHealthy ? '.' : 'x';
        if (results.length === checks.length) return;
      }
    };
    await clock.runUntil(collect());
    assert.equal(results, expected);
  });
}

test('elections with the same service address share only the extra health checks during startup', async (t) => {
  const ask = t.mock.fn(() => Promise.resolve(undefined));
  const checker = sharingExtraChecks({ intervalMs: 30_000, ask }, ({ address }) => address);
  const countFor = async (isExtra: boolean): Promise<number> => {
    ask.mock.resetCalls();
    await Promise.all(
      ['a:1', 'a:1', 'b:1'].map((address) =>
        checker.ask({ election: 'a', address }, t.signal, isExtra),
      ),
    );
    return ask.mock.callCount();
  };
  assert.deepEqual([await countFor(true), await countFor(true), await countFor(false)], [2, 2, 3]);
});

test('K1: a result whose ok is false fails the check, and any other truthy result passes', async () => {
  const passes = async (result: unknown): Promise<boolean> => {
    const pace = { intervalMs: 1_000, timeoutMs: 1_000 };
    const checker = checkerOf(() => result as boolean, new JumpingClock(), pace);
    return (await checker.ask(service(), new AbortController().signal)) === undefined;
  };
  for (const result of [new Response('', { status: 503 }), { ok: false }, false, null])
    assert.equal(await passes(result), false, inspect(result));
  for (const result of [new Response(''), { ok: 1 }, { rows: [] }, 'PONG', true])
    assert.equal(await passes(result), true, inspect(result));
});
