import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backlogOf } from './backlog-cost.ts';

test("a backlog is the calls that span the successor's start, and are answered", () => {
  const call = (sentMs: number, endMs: number, hasFailed = false) => ({ sentMs, endMs, hasFailed });
  const calls = [call(0, 90), call(10, 130), call(99, 180), call(20, 5_020, true), call(101, 900)];
  assert.deepEqual(backlogOf(calls, 100, 7), { waiting: 2, answeredMs: 80, connections: 7 });
});
