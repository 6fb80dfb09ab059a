/**
 * The fence in front of a store: decides whether a write of a leader is still in time, by one rule. A store that has seen a
 * later leadership takes nothing from an earlier one.
 *
 * A guard looks before the work begins; a fence looks where the work takes effect, so that a leader
 * that was paused in between writes nothing. `docs/FENCING.md` explains why both are needed, and how to do
 * the same in SQL.
 */
import { parseToken, printableToken } from '@herald/core';
import type { FencingToken, TokenLike } from '@herald/core';
import { checked, ElectorError } from '../errors.ts';

export type { FencingToken } from '@herald/core';

/**
 * A token as a store, a header or the environment gives it: whole numbers as numbers, bigints or decimal texts, or
 * the text of a token, such as `0:17`.
 *
 * @throws ElectorError `INVALID_ARGUMENT` for all else, and for numbers that are too large to be exact
 */
export function readToken(token: TokenLike | string): FencingToken {
  return checked(() => parseToken(token));
}

/**
 * Negative when `a` is the earlier leadership, positive when the later, 0 when they are the same.
 *
 * @throws ElectorError `INVALID_ARGUMENT` when one of them is no token
 */
export function compareTokens(a: TokenLike | string, b: TokenLike | string): number {
  const [first, second] = [readToken(a), readToken(b)];
  if (first.lineage !== second.lineage) return first.lineage < second.lineage ? -1 : 1;
  if (first.epoch !== second.epoch) return first.epoch < second.epoch ? -1 : 1;
  return 0;
}

export class Fence {
  #highest: FencingToken | undefined;

  /** Use `fence`. */
  constructor(highest?: TokenLike | string) {
    this.#highest = highest === undefined ? undefined : readToken(highest);
  }

  /** The latest leadership that was admitted. */
  get highest(): FencingToken | undefined {
    return this.#highest && printableToken(this.#highest);
  }

  /**
   * Call it with the leadership's token right before each write, in the same turn or transaction.
   *
   * @throws ElectorError `STALE_EPOCH` when a later leadership has written before, `INVALID_ARGUMENT` when this is no
   * token: then do not write
   */
  admit(given: TokenLike | string): void {
    const token = readToken(given);
    const highest = this.#highest;
    if (highest !== undefined && compareTokens(token, highest) < 0) {
      const late = `epoch ${token.epoch} of lineage ${token.lineage} is over`;
      const since = `epoch ${highest.epoch} of lineage ${highest.lineage} has written since`;
      throw new ElectorError('STALE_EPOCH', `${late}: ${since}`);
    }
    this.#highest = token;
  }
}

/**
 * A fence for one thing that is written to: a row, a file, a store.
 *
 * @param highest What the store was written with last, if it outlives the process. Default: nothing yet.
 * @throws ElectorError `INVALID_ARGUMENT` when that is no token
 */
export function fence(highest?: TokenLike | string): Fence {
  return new Fence(highest);
}
