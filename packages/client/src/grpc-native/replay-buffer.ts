/**
 * Keeps the messages of a call so that they can be sent again to another server, until the call is accepted or exceeds
 * `replayMessagesMax`. It hands grpc-js one message at a time, because grpc-js buffers only one for a call that has no
 * connection yet.
 */
import type { NextCall } from '@grpc/grpc-js';

/**
 * How many messages of a call are kept for a retry. A call that sends more continues, but is no longer retried. A unary
 * call has one message, and a stream that sends more than this has usually been accepted.
 */
export const replayMessagesMax = 32;

export type LowerCall = ReturnType<NextCall>;
export type MessageContext = Parameters<LowerCall['sendMessageWithContext']>[0];

interface Receiver<Message> {
  sendMessageWithContext(context: MessageContext, message: Message): void;
  halfClose(): void;
}

interface Outgoing<Message> {
  readonly context: MessageContext;
  readonly message: Message;
  /** The caller's write callback. It runs only once, even if the message is resent. */
  readonly written: (error?: Error | null) => void;
}

export class ReplayBuffer<Message> {
  /** All messages while a replay is possible, and afterwards only the unsent ones. */
  #messages: Outgoing<Message>[] = [];
  /** How many of `#messages` have been passed to the current attempt. */
  #sentCount = 0;
  #canReplay = true;
  #isClosed = false;
  #isCloseSent = false;
  #isWriting = false;
  #call: Receiver<Message> | undefined;

  get canReplay(): boolean {
    return this.#canReplay;
  }

  push(context: MessageContext, message: Message): void {
    this.#messages.push({ context, message, written: once(context.callback) });
    if (this.#messages.length > replayMessagesMax) this.stopKeeping();
    this.#pump();
  }

  close(): void {
    this.#isClosed = true;
    this.#pump();
  }

  /** Sends all kept messages to `call`, followed by those that are pushed later. */
  attach(call: Receiver<Message>): void {
    this.#call = call;
    this.#sentCount = 0;
    this.#isCloseSent = false;
    this.#isWriting = false;
    this.#pump();
  }

  /** Ends the current attempt. Messages that are pushed from now on are kept for the next one. */
  detach(): void {
    this.#call = undefined;
  }

  /** Drops the sent messages, because the call will not be retried. */
  stopKeeping(): void {
    this.#canReplay = false;
    this.#forgetSent();
  }

  #pump(): void {
    const call = this.#call;
    if (call === undefined) return;
    const next = this.#messages[this.#sentCount];
    if (next !== undefined && !this.#isWriting) {
      this.#isWriting = true;
      this.#sentCount++;
      if (!this.#canReplay) this.#forgetSent();
      const callback = (error?: Error | null): void => {
        next.written(error);
        if (this.#call !== call) return;
        this.#isWriting = false;
        this.#pump();
      };
      call.sendMessageWithContext({ ...next.context, callback }, next.message);
    }
    // There is no need to wait for the last write, because grpc-js half-closes after it.
    const areAllMessagesSent = this.#sentCount === this.#messages.length;
    if (this.#isClosed && areAllMessagesSent && !this.#isCloseSent && this.#call === call) {
      this.#isCloseSent = true;
      call.halfClose();
    }
  }

  #forgetSent(): void {
    this.#messages = this.#messages.slice(this.#sentCount);
    this.#sentCount = 0;
  }
}

function once(callback: MessageContext['callback']): (error?: Error | null) => void {
  let isFirstCall = true;
  return (error) => {
    if (!isFirstCall) return;
    isFirstCall = false;
    callback?.(error);
  };
}
