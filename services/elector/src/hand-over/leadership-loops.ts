/**
 * Tracks a program's `leadership()` loops, so that a hand-over can wait for their bodies.
 *
 * Rule P16.5: A leader whose program has left its loop or is stuck in it keeps leading, but warns,
 * and `herald status` shows a note. So does one whose command has not passed its check within 5 s.
 */
import type { Campaign } from '../campaign/campaign.ts';
import type { ElectorClock } from '../time/clock.ts';
import { pace } from '../config.ts';
import type { Leadership } from '../term/leadership.ts';
import type { Term } from '../term/term.ts';

export type Leaderships = AsyncGenerator<Leadership, void, undefined>;

const problems = {
  left: 'the program has left its leadership() loop, perhaps by an exception',
  stuck: 'the program is stuck in the body of its leadership() loop since an earlier leadership',
};

export class LeadershipLoops {
  readonly #campaign: Pick<Campaign, 'openTerm' | 'terms'>;
  readonly #clock: ElectorClock;
  readonly #warn: (text: string) => void;
  /** The program's loops, each with the term in which its body is running. */
  readonly #loops = new Set<{ term: Term | undefined }>();
  #isWatching = false;

  constructor(
    campaign: Pick<Campaign, 'openTerm' | 'terms'>,
    clock: ElectorClock,
    warn: (text: string) => void,
  ) {
    this.#campaign = campaign;
    this.#clock = clock;
    this.#warn = warn;
  }

  /**
   * Only the body of a `for await` loop counts as work. A program that calls `next()` itself may
   * never call it again, so every hand-over would wait until its limit. The two can be told apart
   * because only `for await` asks for the iterator.
   */
  over(signal: AbortSignal | undefined): Leaderships {
    const use = { isLoop: false };
    const leaderships = this.#each(this.#campaign.terms(signal), use);
    leaderships[Symbol.asyncIterator] = () => {
      use.isLoop = true;
      return leaderships;
    };
    return leaderships;
  }

  async *#each(terms: AsyncIterable<Term>, use: { readonly isLoop: boolean }): Leaderships {
    if (!use.isLoop) {
      for await (const { open } of terms) yield open;
      return;
    }
    const loop: { term: Term | undefined } = { term: undefined };
    this.#loops.add(loop);
    if (!this.#isWatching) void this.#watch();
    try {
      for await (const term of terms) {
        const work = term.begin('loop');
        loop.term = term;
        if (this.#problemIn(term) === undefined) term.idleBecause = undefined;
        try {
          if (term.open.isLeader()) yield term.open;
        } finally {
          work.end();
        }
        loop.term = undefined;
      }
    } finally {
      this.#loops.delete(loop);
      const { openTerm } = this.#campaign;
      if (openTerm !== undefined && loop.term !== undefined) void this.#warnIfIdle(openTerm);
    }
  }

  /** A program that has once had a loop does its work there, so every later term needs one too. */
  async #watch(): Promise<void> {
    this.#isWatching = true;
    for await (const term of this.#campaign.terms()) {
      if (this.#problemIn(term) !== undefined) void this.#warnIfIdle(term);
    }
  }

  /**
   * Waits a moment first, because a program often leaves its loop in order to step down or to
   * close.
   */
  async #warnIfIdle(term: Term): Promise<void> {
    await this.#clock.sleep(pace.leftLoopMs, term.open.signal);
    const problem = this.#problemIn(term);
    if (problem === term.idleBecause || !term.open.isLeader() || term.isHandingOver) return;
    term.idleBecause = problem;
    if (problem === undefined) return;
    this.#warn(
      `${problem}, but still leads. No other replica does the work until it calls stepDown() or close()`,
    );
  }

  #problemIn(term: Term): string | undefined {
    if (this.#loops.size === 0) return problems.left;
    const isStuck = [...this.#loops].some((loop) => loop.term !== undefined && loop.term !== term);
    return isStuck ? problems.stuck : undefined;
  }
}
