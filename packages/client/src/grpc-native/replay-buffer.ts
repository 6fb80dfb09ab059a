/**
 * What a call sends, kept so that it can be sent again to another server. Decides for how long that is
 * possible: until the call is accepted, or has sent more than is kept. Hands one message at a time to
 * grpc-js, which holds no more than one for a call that has no connection yet.
 */
import type { NextCall } from '@grpc/grpc-js';

/**
 * Messages of a streaming call that are kept so that they can be sent again. Beyond this the call goes on, but stays
 * where it is. A unary call has one, and a stream that sends more has usually been accepted.
 */
export const replayMessagesMax = 32;

/** A call of grpc-js, below an interceptor. */
export type LowerCall = ReturnType<NextCall>;
export type MessageContext = Parameters<LowerCall['sendMessageWithContext']>[0];

/** Where messages go: one attempt of a call. */
export interface Receiver<Message> {
  sendMessageWithContext(context: MessageContext, message: Message): void;
  halfClose(): void;
}

interface Outgoing<Message> {
  readonly context: MessageContext;
  readonly message: Message;
  /** Tells the writer, once, that the next message may come. */
  readonly written: (error?: Error | null) => void;
}

export class ReplayBuffer<Message> {
  /** All messages while they are kept; afterwards those that were not handed over. */
  #messages: Outgoing<Message>[] = [];
  /** How many of `#messages` the present call was handed. */
  #sentCount = 0;
  #canReplay = true;
  #isClosed = false;
  #isCloseSent = false;
  #isWriting = false;
  #call: Receiver<Message> | undefined;

  /** Everything that was sent can be sent again. */
  get canReplay(): boolean {
    return this.#canReplay;
  }

  push(context: MessageContext, message: Message): void {
    this.#messages.push({ context, message, written: once(context.callback) });
    if (this.#messages.length > replayMessagesMax) this.stopKeeping();
    this.#pump();
  }

  /** No more messages will come. */
  close(): void {
    this.#isClosed = true;
    this.#pump();
  }

  /** Sends all there is, from the first message on, and what comes later. */
  attach(call: Receiver<Message>): void {
    this.#call = call;
    this.#sentCount = 0;
    this.#isCloseSent = false;
    this.#isWriting = false;
    this.#pump();
  }

  /** The call is over; what comes is kept for the next one. */
  detach(): void {
    this.#call = undefined;
  }

  /** The call stays where it is: what was sent is not needed again. */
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
    // grpc-js closes after the message that it was handed before.
    const isAllHanded = this.#sentCount === this.#messages.length;
    if (this.#isClosed && isAllHanded && !this.#isCloseSent && this.#call === call) {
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
  let isDue = true;
  return (error) => {
    if (!isDue) return;
    isDue = false;
    callback?.(error);
  };
}
