/**
 * A fence protects a store from late writes. A guard checks before the work begins, but a fence
 * checks where it takes effect, so a leader that was paused in between cannot write
 * (`docs/FENCING.md`).
 *
 * Rule P8.4: A fence admits a leadership only if it has not admitted a later one, in the order of
 * (lineage, epoch). Tokens are compared by value, even as text. Any other value is rejected.
 */
import {
  compareParsedTokens,
  parseToken,
  printableToken,
  type FencingToken,
  type TokenLike,
} from '@herald/core';
import { checked, ElectorError } from '../errors.ts';

export type { FencingToken } from '@herald/core';

/**
 * Parses a token from a store, a header or the environment. Lineage and epoch may be numbers,
 * bigints or decimal strings. The text form of a token, such as `0:17`, is accepted too.
 *
 * @throws ElectorError `INVALID_ARGUMENT` for anything else, and for numbers that are too large to
 *   be exact
 */
export function readToken(token: TokenLike | string): FencingToken {
  return checked(() => parseToken(token));
}

/**
 * Returns a negative number if `a` is earlier than `b`, a positive number if it is later, and 0 if
 * they are equal.
 *
 * @throws ElectorError `INVALID_ARGUMENT` if either is not a valid token
 */
export function compareTokens(a: TokenLike | string, b: TokenLike | string): number {
  return compareParsedTokens(readToken(a), readToken(b));
}

export class Fence {
  #highest: FencingToken | undefined;

  /** Use `fence`. */
  constructor(highest?: TokenLike | string) {
    this.#highest = highest === undefined ? undefined : readToken(highest);
  }

  /** The token of the latest leadership that this fence has admitted. */
  get highest(): FencingToken | undefined {
    return this.#highest && printableToken(this.#highest);
  }

  /**
   * Call this with the leadership's token right before each write, in the same turn of the event
   * loop or the same transaction. If it throws, do not write.
   *
   * @throws ElectorError `STALE_EPOCH` if a later leadership has already written;
   *   `INVALID_ARGUMENT` if the token is invalid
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
 * Creates a fence for one resource, such as a row, a file or a store.
 *
 * @param highest The token of the last write, if the resource outlives the process. Default: none.
 * @throws ElectorError `INVALID_ARGUMENT` if `highest` is not a valid token
 */
export function fence(highest?: TokenLike | string): Fence {
  return new Fence(highest);
}
