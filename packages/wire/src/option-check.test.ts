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

test('the warning about an unknown option suggests the nearest name', () => {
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

test('the warning lists all options if no name is near', () => {
  assert.match(warningsOf({ constructor: 1 }).join(), /The options are elections, .*ttlSeconds$/);
});

test('known options, undefined values and non-objects cause no warning', () => {
  for (const given of [{ ttlSeconds: 1, ttl: undefined }, undefined, null, 'text', ['a']]) {
    assert.deepEqual(warningsOf(given), []);
  }
});
