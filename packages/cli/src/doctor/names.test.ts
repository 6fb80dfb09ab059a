import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { slowLookUpMs } from '@herald/wire/look-up-host';
import { checkNames } from './names.ts';

test('a slow name server is a problem only if it outlasts the time limit of a check', async (t) => {
  t.mock.method(dns, 'lookup', () =>
    delay(slowLookUpMs + 100, [{ address: '127.0.0.1', family: 4 }]),
  );
  const check = (timeoutMs: number) =>
    checkNames(['slow.test'], timeoutMs, new AbortController().signal);
  const [[patient], [hasty]] = await Promise.all([check(60_000), check(slowLookUpMs)]);
  assert.equal(patient?.state, 'ok');
  assert.match(patient.found, /^note: the name server is slow/);
  assert.equal(hasty?.state, 'wrong');
});
