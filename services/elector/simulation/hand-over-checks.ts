/**
 * Checks P12 from one program's point of view. It records the program's work and calls, and
 * compares them with the moments at which its leaderships end. P1 holds until those moments, so
 * work that has ended by then overlaps no other leader's.
 */
import { messageOf } from '@herald/core';
import { BrokenPromise } from '@herald/simulator';
import type { Ending } from '#src/term/ending';
import type { AwaitedWork } from '#src/term/hand-over-mode';
import type { Term } from '#src/term/term';
import type { Clock } from '#src/time/clock';

const onPurpose: readonly (Ending | undefined)[] = ['stepped-down', 'paused', 'closing'];
const roundingMs = 2;

/** A piece of work, identified by the abort signal of its leadership. */
interface Noted {
  readonly signal: AbortSignal;
  readonly what: string;
  readonly isOfJob: boolean;
  readonly hasEnded: () => boolean;
}

export class HandOverChecks {
  readonly #clock: Clock;
  readonly #limitMs: number;
  readonly #break: (message: string) => void;
  /** Calls that give a leadership up, and have not ended. */
  readonly #calls = new Set<{ readonly waitsFor: AwaitedWork; readonly sinceMs: number }>();
  #work: readonly Noted[] = [];

  /** @param limitMs The elector's stop timeout, which is also the time for a run to finish. */
  constructor(id: string, clock: Clock, limitMs: number, report: (error: unknown) => void) {
    this.#clock = clock;
    this.#limitMs = limitMs;
    this.#break = (message) => report(new BrokenPromise('P12', `${id} ${message}`));
  }

  async during(waitsFor: AwaitedWork, act: () => unknown): Promise<void> {
    const call = { waitsFor, sinceMs: this.#clock.nowMs() };
    this.#calls.add(call);
    try {
      await act();
    } finally {
      this.#calls.delete(call);
    }
  }

  note(work: Noted): void {
    this.#work = [...this.#work.filter(({ hasEnded }) => !hasEnded()), work];
  }

  async follow(terms: AsyncIterable<Term>): Promise<void> {
    for await (const term of terms) {
      term.open.signal.addEventListener('abort', () => this.#told(term));
    }
  }

  /**
   * Called when the leadership stops accepting new work, either in a planned change or because it
   * has ended.
   */
  #told(term: Term): void {
    const { held, open, ticket } = term;
    const toldAtMs = this.#clock.nowMs();
    if (ticket.ending !== undefined && !onPurpose.includes(ticket.ending)) return;
    // P15.12: this hand-over has only the time that the pledges leave.
    if (messageOf(open.signal.reason).includes('the pulse has expired')) return;
    const sinceMs = Math.min(...[...this.#calls].map((call) => call.sinceMs));
    this.#checkWait(term, sinceMs, 'stopped', ({ isOfJob }) => isOfJob);
    const checkEnd = (): void => {
      if (onPurpose.includes(ticket.ending))
        this.#checkWait(term, toldAtMs, 'handed over during', () => true);
    };
    if (held.signal.aborted) checkEnd();
    else held.signal.addEventListener('abort', checkEnd);
    this.#clock.after(this.#limitMs + roundingMs, () => {
      if (held.isLeader()) this.#break('has not handed over after the stop timeout');
    });
  }

  #checkWait({ open }: Term, sinceMs: number, did: string, counts: (work: Noted) => boolean): void {
    if ([...this.#calls].some(({ waitsFor }) => waitsFor === 'cleanup')) return;
    const waitedMs = Math.max(0, this.#clock.nowMs() - sinceMs);
    const cut = this.#work.find(
      (work) => work.signal === open.signal && counts(work) && !work.hasEnded(),
    );
    if (cut === undefined || waitedMs >= this.#limitMs - roundingMs) return;
    this.#break(`${did} ${cut.what} after ${waitedMs.toFixed(0)} ms`);
  }
}
