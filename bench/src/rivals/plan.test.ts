import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventNames, type EventName } from './events.ts';
import { missingSteps, type Plan } from './plan.ts';
import type { EventResult } from './results.ts';
import { rivalsTable } from './table.ts';

const plan: Plan = { caller: 'light', events: eventNames, repeats: 1 };

function trial(event: EventName, outageMs: number, isAlone: boolean): EventResult {
  return {
    ...{ system: 'herald', event, outageMs, isAlone, failure: undefined, load: 1 },
    ...{ failed: 0, reasons: [], ranTwice: 0, overlapMs: 0, lateCalls: 0 },
    ...{ returnMs: undefined, callerPauseMs: 0 },
  };
}

test('only the outages that are known to be short are measured alone at first', () => {
  assert.deepEqual(missingSteps(plan, 'consul-tuned', [], true), ['sigterm', 'kill']);
  const shared = ['rest', 'silent', 'freeze', 'store-down'];
  assert.deepEqual(missingSteps(plan, 'consul-tuned', [], false), shared);
});

test('an outage that was short on the shared machine is measured again, and its cell shows only that', () => {
  const done = [
    trial('sigterm', 100, true),
    trial('kill', 1_900, false),
    trial('freeze', 2_100, false),
  ];
  assert.deepEqual(missingSteps(plan, 'herald', done, true), ['kill']);
  done.push(trial('kill', 150, true));
  assert.deepEqual(missingSteps(plan, 'herald', done, true), []);
  assert.equal(rivalsTable(['herald'], done, 1)[1]?.[2], '0.15 s, 0 failed');
});

test('a busy caller never shares the machine', () => {
  const busy: Plan = { caller: 'posts', events: ['kill'], repeats: 2 };
  assert.deepEqual(missingSteps(busy, 'herald', [], true), ['kill', 'kill']);
  assert.deepEqual(missingSteps(busy, 'herald', [], false), []);
});
