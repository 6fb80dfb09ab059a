/**
 * One call behind the guard, whatever its protocol, and what a hand-over does with it (P12):
 *
 * - A call with one answer is work in progress until its handler has answered and the answer has left.
 * - If its caller is gone first, the handler may still take effect. It counts until it answers, or for a minute (`Term.abandon`).
 * - A stream of answers has no end to wait for. It is ended when nothing new may begin, or else left alone.
 */
import type { Caller, NotLeader } from '@herald/wire';
import type { Leadership } from '../term/leadership.ts';
import type { Term } from '../term/term.ts';
import type { Work } from '../term/work.ts';

/** What calls ask of a `LeaderGuard`. */
export interface Door {
  readonly election: string;
  check(caller?: Caller): NotLeader | undefined;
  /** The leadership under which a call may begin now. */
  open(): Leadership | undefined;
  /** Undefined also for a program's own `GuardedElector`, which waits for no work. */
  term(): Term | undefined;
}

export class GuardedCall {
  readonly #door: Door;
  #leadership: Leadership | undefined;
  #awaited: { readonly term: Term; readonly work: Work } | undefined;
  #isAnswered = false;
  #isClosed = false;
  #forgetStream: (() => void) | undefined;

  constructor(door: Door) {
    this.#door = door;
  }

  /** The last check before the handler runs. Returns the refusal, or binds the call to the present leadership. */
  begin(caller: Caller | undefined): NotLeader | undefined {
    const term = this.#door.term();
    this.#leadership = this.#door.open();
    const refusal = this.#door.check(caller);
    if (refusal !== undefined) return refusal;
    if (term !== undefined) this.#awaited = { term, work: term.begin('call') };
    this.#settle();
    return undefined;
  }

  /** The call answers with a stream, so no hand-over waits for it. `end` is called when its leadership lets nothing new begin. */
  stream(end: ((leadership: Leadership) => void) | undefined): void {
    this.#awaited?.work.end();
    this.#awaited = undefined;
    const leadership = this.#leadership;
    if (end === undefined || leadership === undefined || this.#isClosed) return;
    this.#forgetStream = whenAborted(leadership.signal, () => {
      end(leadership);
    });
  }

  /** The handler has given its whole answer. */
  answer(): void {
    this.#isAnswered = true;
    this.#forgetStream?.();
    this.#settle();
  }

  /** Nothing more can be sent: the answer has left, or the caller is gone. */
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
    else term.abandon(work);
  }
}

const streamsBySignal = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * All streams share one listener, because Node reports a leak if a signal has more than ten.
 *
 * @returns cancels it
 */
function whenAborted(signal: AbortSignal, end: () => void): (() => void) | undefined {
  if (signal.aborted) {
    end();
    return undefined;
  }
  const streams = streamsBySignal.get(signal) ?? new Set();
  if (!streamsBySignal.has(signal)) {
    streamsBySignal.set(signal, streams);
    signal.addEventListener('abort', () => {
      for (const endOne of streams) endOne();
    });
  }
  streams.add(end);
  return () => streams.delete(end);
}
