import assert from 'node:assert/strict';
import { test } from 'node:test';
import { creationCheck, optionCheck } from './option-check.ts';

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

test("the elector's and the client's names for their first contacts point to each other", () => {
  for (const [given, meant] of [
    ['seeds', 'join'],
    ['join', 'seeds'],
  ] as const) {
    const warnings: string[] = [];
    optionCheck('start', { [meant]: true })({ [given]: 'a:1' }, (_, text) => warnings.push(text));
    assert.match(warnings.join(), new RegExp(`Did you mean ${meant}\\?$`));
  }
  assert.match(warningsOf({ seeds: 1 }).join(), /The options are/);
});

test('the warning lists all options if no name is near', () => {
  assert.match(warningsOf({ constructor: 1 }).join(), /The options are elections, .*ttlSeconds$/);
});

test('known options, undefined values and non-objects cause no warning', () => {
  for (const given of [{ ttlSeconds: 1, ttl: undefined }, undefined, null, 'text', ['a']]) {
    assert.deepEqual(warningsOf(given), []);
  }
});

test('a function that creates something refuses every unknown option that has a value', () => {
  const create = creationCheck('start', { election: true, transport: true, timeoutMs: true });
  assert.throws(() => create({ timeout: 1, timeoutMs: undefined }, () => undefined), {
    message: 'start: the option "timeout" is unknown. Did you mean timeoutMs?',
  });
  assert.throws(() => create({ leaseDuration: 5 }), /is unknown. The options are election, /);
  assert.doesNotThrow(() => create({ election: 'a', timeout: undefined }));
});
