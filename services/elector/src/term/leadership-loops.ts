/**
 * Tracks a program's `leadership()` loops. A running loop body counts as work in progress, so a
 * hand-over waits for it.
 */
import type { Clock } from '../time/clock.ts';
import { pace } from '../options/config.ts';
import type { Leadership } from './leadership.ts';
import type { Term } from './term.ts';

export type Leaderships = AsyncGenerator<Leadership, void, undefined>;

export class LeadershipLoops {
  readonly #clock: Clock;
  readonly #warn: (text: string) => void;
  #count = 0;

  constructor(clock: Clock, warn: (text: string) => void) {
    this.#clock = clock;
    this.#warn = warn;
  }

  /**
   * Only the body of a `for await` loop counts as work. A program that calls `next()` itself may
   * never call it again, so every hand-over would wait until its limit. The two can be told apart
   * because only `for await` asks for the iterator.
   */
  over(terms: AsyncIterable<Term>): Leaderships {
    const use = { isLoop: false };
    const leaderships = this.#each(terms, use);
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
    let left: Term | undefined;
    this.#count++;
    try {
      for await (const term of terms) {
        const work = term.begin('loop');
        left = term;
        try {
          if (term.open.isLeader()) yield term.open;
        } finally {
          work.end();
        }
        left = undefined;
      }
    } finally {
      this.#count--;
      if (left !== undefined) void this.#warnIfIdle(left);
    }
  }

  /**
   * Waits a moment first, because a program often leaves its loop in order to step down or to
   * close.
   */
  async #warnIfIdle(term: Term): Promise<void> {
    await this.#clock.sleep(pace.leftLoopMs, term.open.signal);
    if (!term.open.isLeader() || term.isHandingOver || this.#count > 0) return;
    this.#warn(
      'the program has left its leadership() loop, perhaps by an exception, but still leads. No other copy does the ' +
        'work until it calls stepDown() or close()',
    );
  }
}
