import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '@herald/testbed/properties';
import {
  ReplayBuffer,
  replayMessagesMax,
  type LowerCall,
  type MessageContext,
} from './replay-buffer.ts';

/** A fake call whose writes complete only when the test calls `take`. */
class SlowCall {
  readonly received: unknown[] = [];
  isClosed = false;
  #callback: MessageContext['callback'];

  get lower(): LowerCall {
    return this as unknown as LowerCall;
  }

  sendMessageWithContext({ callback }: MessageContext, message: unknown): void {
    assert.equal(this.#callback, undefined, 'a message at a time');
    assert.ok(!this.isClosed, 'no message after the close');
    this.received.push(message);
    this.#callback = callback;
  }

  halfClose(): void {
    assert.ok(!this.isClosed, 'closed once');
    this.isClosed = true;
  }

  take(): void {
    const callback = this.#callback;
    this.#callback = undefined;
    callback?.();
  }
}

const step = fc.oneof(
  { weight: 3, arbitrary: fc.constant('push' as const) },
  { weight: 3, arbitrary: fc.constant('take' as const) },
  { weight: 1, arbitrary: fc.constant('refused' as const) },
  { weight: 1, arbitrary: fc.constant('attach' as const) },
);

test('after any number of retries, the last attempt receives all messages in order and then the half-close', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const buffer = new ReplayBuffer();
      let call = new SlowCall();
      let isAttached = false;
      const written: number[] = [];
      let pushed = 0;
      for (const what of steps) {
        if (what === 'push' && pushed < replayMessagesMax) {
          const number = pushed++;
          buffer.push({ callback: () => written.push(number) }, number);
        } else if (what === 'take') {
          call.take();
        } else if (what === 'refused') {
          buffer.detach();
          isAttached = false;
        } else if (what === 'attach' && !isAttached) {
          call = new SlowCall();
          buffer.attach(call.lower);
          isAttached = true;
        }
      }
      assert.ok(buffer.canReplay);
      buffer.close();
      if (!isAttached) {
        call = new SlowCall();
        buffer.attach(call.lower);
      }
      for (let taken = 0; taken <= pushed; taken++) call.take();
      const all = Array.from({ length: pushed }, (_, index) => index);
      assert.deepEqual(call.received, all);
      assert.deepEqual(written, all);
      assert.ok(call.isClosed);
    }),
  );
});

test('after stopKeeping, messages are still sent but cannot be replayed', () => {
  const buffer = new ReplayBuffer();
  const call = new SlowCall();
  buffer.attach(call.lower);
  buffer.push({}, 1);
  buffer.stopKeeping();
  assert.ok(!buffer.canReplay);
  buffer.push({}, 2);
  call.take();
  buffer.push({}, 3);
  call.take();
  call.take();
  buffer.close();
  assert.deepEqual(call.received, [1, 2, 3]);
  assert.ok(call.isClosed);
});

test('messages beyond the limit of the buffer are still sent to the current attempt', () => {
  const buffer = new ReplayBuffer();
  const call = new SlowCall();
  const count = replayMessagesMax + 5;
  for (let number = 0; number < 3; number++) buffer.push({}, number);
  buffer.attach(call.lower);
  for (let number = 3; number < count; number++) buffer.push({}, number);
  assert.ok(!buffer.canReplay);
  for (let taken = 0; taken < count; taken++) call.take();
  assert.deepEqual(
    call.received,
    Array.from({ length: count }, (_, index) => index),
  );
});
