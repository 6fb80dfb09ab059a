import assert from 'node:assert/strict';
import { test } from 'node:test';
import { job } from './elector-messages.ts';
import { codecOf } from '../codec/proto.ts';

test('a schedule or time zone that is too long for a report is shortened', () => {
  const codec = codecOf('Job', job, 1_000);
  const reported = (schedule: string, timezone: string) =>
    codec.decode(codec.encode({ schedule, timezone, runs: [] }));
  assert.equal(reported('1'.repeat(512), 'UTC').schedule, '1'.repeat(512));
  assert.equal(reported('1'.repeat(513), 'UTC').schedule, `${'1'.repeat(509)}…`);
  assert.equal(reported('@daily', 'ü'.repeat(65)).timezone, `${'ü'.repeat(62)}…`);
});
