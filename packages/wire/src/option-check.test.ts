import assert from 'node:assert/strict';
import { test } from 'node:test';
import { optionCheck } from './option-check.ts';

const check = optionCheck('start', {
  elections: true,
  stopTimeoutMs: true,
  timezone: true,
  trustedKeys: true,
  ttlSeconds: true,
});

function warningsOf(given: unknown): string[] {
  const warnings: string[] = [];
  check(given, (field, text) => warnings.push(`${field}: ${text}`));
  return warnings;
}

test('an unknown option is named with the nearest one', () => {
  const meant = {
    ttl: 'ttlSeconds',
    ttlMs: 'ttlSeconds',
    ttl_seconds: 'ttlSeconds',
    timeZone: 'timezone',
    election: 'elections',
    stopTimeout: 'stopTimeoutMs',
    trusted: 'trustedKeys',
  };
  for (const [name, nearest] of Object.entries(meant)) {
    assert.deepEqual(warningsOf({ [name]: 1 }), [
      `start: the option "${name}" is unknown, and is ignored. Did you mean ${nearest}?`,
    ]);
  }
});

test('if none is near, all are listed', () => {
  assert.match(warningsOf({ constructor: 1 }).join(), /The options are elections, .*ttlSeconds$/);
});

test('known options, undefined ones, and what is no object are left alone', () => {
  for (const given of [{ ttlSeconds: 1, ttl: undefined }, undefined, null, 'text', ['a']]) {
    assert.deepEqual(warningsOf(given), []);
  }
});
