import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '@herald/testbed/properties';
import { afterCheck, commandState, kinds, unchecked, type CheckResult } from './after-check.ts';

type Kind = CheckResult['kind'];

const healthAfter = (checks: readonly Kind[], failuresMax: number) =>
  checks.reduce(
    (health, kind) => afterCheck(health, { kind, what: '', full: '' }, failuresMax),
    unchecked,
  );

/** Whether a service is still healthy after a passing check and then `checks`, according to the manual. */
const isTolerated = (checks: readonly Kind[], failuresMax: number) =>
  checks
    .filter((kind) => kind !== 'not-started')
    .every((kind, at) => {
      const isLate = kind === 'timeout' || kind === 'inconclusive';
      return at + 1 < failuresMax || (isLate && at + 1 < 3);
    });

const start = fc.array(fc.constantFrom<Kind>(...kinds, 'extra-pass'));
const failures = fc.array(fc.constantFrom(...kinds), { maxLength: 6 });
const limit = fc.integer({ min: 1, max: 5 });

test('K1: a passing extra check during startup gives a leader the normal failure tolerance', async () => {
  await fc.assert(
    fc.property(start, failures, limit, (before, after, max) => {
      for (const pass of ['pass', 'extra-pass'] as const) {
        const health = healthAfter([...before, pass, ...after], max);
        assert.equal(health.isHealthy, isTolerated(after, max));
        assert.equal(commandState(health, true) !== 'failed', isTolerated(after, max));
      }
    }),
  );
});

test('K1: a command that never passes a health check fails at the start timeout', async () => {
  await fc.assert(
    fc.property(failures, limit, (checks, max) => {
      const health = healthAfter(checks, max);
      assert.deepEqual([health.isHealthy, commandState(health, true)], [false, 'failed']);
    }),
  );
});

test('during startup, a failed health check puts a command back to starting instead of failed', async () => {
  await fc.assert(
    fc.property(start, limit, (checks, max) => {
      const health = healthAfter(checks, max);
      const isReady = checks.findLast((kind) => kind !== 'not-started') === 'extra-pass';
      assert.equal(commandState(health, false), isReady ? 'ready' : 'starting');
      assert.equal(commandState(health, true) === 'ready', isReady);
    }),
  );
});

test('after startup, a command fails only when too many health checks fail', async () => {
  await fc.assert(
    fc.property(start, failures, limit, (before, after, max) => {
      const state = commandState(healthAfter([...before, 'pass', ...after], max), false);
      assert.equal(state, isTolerated(after, max) ? 'ready' : 'failed');
    }),
  );
});
