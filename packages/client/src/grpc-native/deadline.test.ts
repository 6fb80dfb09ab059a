import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CallOptions, InterceptorOptions } from '@grpc/grpc-js';
import { deadlineIn } from '../test-support/tickets.ts';
import { timeLeftMs } from './deadline.ts';

type ServerSurfaceCall = NonNullable<CallOptions['parent']>;

test("timeLeftMs uses the earlier of the call's deadline and its parent's deadline", () => {
  const method_definition = undefined as unknown as InterceptorOptions['method_definition'];
  const parent = { getDeadline: () => deadlineIn(500) } as unknown as ServerSurfaceCall;
  assert.equal(timeLeftMs({ method_definition }), Infinity);
  assert.equal(timeLeftMs({ method_definition, parent, propagate_flags: 0 }), Infinity);
  for (const deadline of [deadlineIn(60_000), new Date(deadlineIn(60_000))]) {
    const leftMs = timeLeftMs({ method_definition, deadline });
    assert.ok(leftMs > 30_000 && leftMs <= 60_000);
    assert.ok(timeLeftMs({ method_definition, deadline, parent }) <= 500);
  }
  assert.equal(timeLeftMs({ method_definition, deadline: deadlineIn(-1) }), 0);
});
