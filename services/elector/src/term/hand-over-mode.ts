/** How a leadership is given up: who requests the hand-over, and what the hand-over waits for. */
import type { Cause } from './cause.ts';

/**
 * - `all`: all work in progress, as in a planned change.
 * - `all-but-runs`: a job's run gets no time to finish, because the lease is running out or the elector is unfit to
 *   lead.
 * - `cleanup`: only the write of a finished run's result, and the end of work that is killed.
 */
export type AwaitedWork = 'all' | 'all-but-runs' | 'cleanup';

export interface HandOverMode {
  readonly waitsFor: AwaitedWork;
  /** With `cleanup`: how long to wait for etcd to store the result of a job's run. */
  readonly resultMs?: number | undefined;
  /** Whether the application itself requested the hand-over. The caller may then be part of the awaited work. */
  readonly isOwn?: boolean;
  /** Whether an operator requested it, with `herald step-down` or `herald pause`. */
  readonly isOrdered?: boolean;
  /** Whether `stepDown` and `pause` resolve while work is still in progress, because that work may be awaiting them. */
  readonly resolvesEarly?: boolean;
  /** Overrides the recorded cause, which is otherwise derived from the kind of request. */
  readonly cause?: Cause | undefined;
}

/** The mode of a graceful hand-over that is requested from outside the application. */
export const planned: HandOverMode = { waitsFor: 'all' };

/** The mode of a graceful hand-over that an operator requests. */
export const ordered: HandOverMode = { ...planned, isOrdered: true };

/**
 * The mode of a hand-over that the application requests by calling `stepDown`, `pause` or `close`.
 *
 * @param graceful The option of that call.
 */
export function ownMode(graceful: boolean | undefined): HandOverMode {
  const waitsFor = graceful === false ? 'cleanup' : 'all';
  return { waitsFor, isOwn: true, resolvesEarly: graceful === undefined };
}

export function isPlanned({ waitsFor }: HandOverMode): boolean {
  return waitsFor !== 'cleanup';
}
