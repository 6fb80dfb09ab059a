/**
 * Tracks one guarded call, in any protocol, for a hand-over (P12).
 *
 * A call with a single response is work in progress until that has been sent. If the caller
 * disconnects first, the handler may still take effect, so the call counts until the handler
 * answers, or for a minute (`Term.abandon`).
 *
 * A response stream has no end to wait for, and would stay silent for ever at a former leader. So
 * it is ended when no new work may begin (`term/stream-ending.ts`), unless `endStreams` is false.
 */
import type { Caller, NotLeader } from '@herald/wire';
import type { Leadership } from '../term/leadership.ts';
import { Streams, type ResponseStream } from '../term/stream-ending.ts';
import type { Term } from '../term/term.ts';
import type { Work } from '../term/work.ts';

export interface CallGuard {
  readonly election: string;
  check(caller?: Caller): NotLeader | undefined;
  /** The published address, if the caller names this elector's own latest leadership. */
  addressMeantBy(caller: Caller): string | undefined;
  /** The leadership under which a call may begin now. */
  open(): Leadership | undefined;
  /**
   * Undefined if no call may begin, and also for a custom `GuardedElector`, which does not wait for
   * work.
   */
  term(): Term | undefined;
}

export class GuardedCall {
  readonly #guard: CallGuard;
  #leadership: Leadership | undefined;
  #term: Term | undefined;
  #awaited: { readonly term: Term; readonly work: Work } | undefined;
  #isAnswered = false;
  #isClosed = false;
  #forgetStream: (() => void) | undefined;

  constructor(guard: CallGuard) {
    this.#guard = guard;
  }

  /** The last check before the handler runs. Returns the refusal, or binds the call to the present leadership. */
  begin(caller: Caller | undefined): NotLeader | undefined {
    const term = this.#guard.term();
    this.#leadership = this.#guard.open();
    this.#term = term;
    const refusal = this.#guard.check(caller);
    if (refusal !== undefined) return refusal;
    if (term !== undefined) this.#awaited = { term, work: term.begin('call') };
    this.#settle();
    return undefined;
  }

  /**
   * Marks the call as a response stream, so that no hand-over waits for its end. The stream that
   * `toEnd` returns is ended when no new work may begin under its leadership.
   */
  stream(toEnd: ((leadership: Leadership) => ResponseStream) | undefined): void {
    this.#awaited?.work.end();
    this.#awaited = undefined;
    const leadership = this.#leadership;
    if (toEnd === undefined || leadership === undefined || this.#isClosed) return;
    const streams = this.#term?.streams ?? streamsCutBy(leadership.signal);
    this.#forgetStream = streams.add(toEnd(leadership));
  }

  /** The handler has given its whole answer. */
  answer(): void {
    this.#isAnswered = true;
    this.#forgetStream?.();
    this.#settle();
  }

  /** Nothing more can be sent, because the response is complete or the caller has disconnected. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#forgetStream?.();
    this.#settle();
  }

  #settle(): void {
    if (!this.#isClosed || this.#awaited === undefined) return;
    const { term, work } = this.#awaited;
    if (this.#isAnswered) work.end();
    else this.#awaited = { term, work: term.abandon(work) };
  }
}

const streamsBySignal = new WeakMap<AbortSignal, Streams>();

/**
 * For a custom `GuardedElector`, which leaves no time for a goodbye. Its streams share one listener,
 * because Node reports a leak if a signal has more than ten.
 */
function streamsCutBy(signal: AbortSignal): Streams {
  const known = streamsBySignal.get(signal);
  if (known !== undefined) return known;
  const streams = new Streams();
  streamsBySignal.set(signal, streams);
  if (signal.aborted) streams.cut();
  else signal.addEventListener('abort', () => streams.cut());
  return streams;
}
