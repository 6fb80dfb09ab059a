/** The steps of a test on Kubernetes, and the figures that they report. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Namespace } from './cluster.ts';
import type { Outcome } from './release.ts';
import type { Calls } from './traffic.ts';

/** A step reports at most this many different errors. */
const causesMax = 3;

export function assertAtMost({ failed }: Calls, count: number): void {
  const calls = failed.map((call) => JSON.stringify(call)).join('\n');
  assert.ok(
    failed.length <= count,
    `${failed.length} calls failed, not ${count} at most:\n${calls}`,
  );
}

/** Each step is a subtest that reports its figures, or else the state of the pods. */
export function stepsOf<Result>(
  t: TestContext,
  namespace: Namespace,
  describe: (result: Result) => string,
) {
  return (title: string, step: () => Promise<Result>): Promise<void> =>
    t.test(title, async (subtest) => {
      try {
        subtest.diagnostic(describe(await step()));
      } catch (error) {
        subtest.diagnostic(await namespace.describe());
        throw error;
      }
    });
}

export function figuresOf(outcome: Outcome): string {
  const { gapsMs } = outcome;
  return [
    callFiguresOf(outcome),
    `changes of leader: ${gapsMs.length}`,
    `nobody led for ${seconds(gapsMs.reduce((sum, each) => sum + each, 0))}`,
  ].join('; ');
}

export function callFiguresOf({ calls, failed }: Calls): string {
  return [
    `${failed.length} of ${calls.length} calls failed`,
    ...[...new Set(failed.map(({ outcome }) => String(outcome)))].slice(0, causesMax),
    `slowest call: ${seconds(Math.max(...calls.map(({ tookMs }) => tookMs)))}`,
  ].join('; ');
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(2)} s`;
}
