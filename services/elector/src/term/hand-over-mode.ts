/** How a leadership is given up: who requests the hand-over, and what the hand-over waits for. */
import type { Cause } from './cause.ts';

/**
 * - `all`: all work in progress, as in a planned change.
 * - `work`: like `all`, but a job's run gets no time to finish, because the lease is running out.
 * - `none`: only the write of a finished run's result, and the end of work that the hand-over
 *   kills.
 */
export type AwaitedWork = 'all' | 'work' | 'none';

export interface HandOverMode {
  readonly waitsFor: AwaitedWork;
  /**
   * How long to wait for etcd to store the result of a job's run. It applies only if `waitsFor`
   * is `none`, which does not wait for the run itself.
   */
  readonly resultMs?: number | undefined;
  /**
   * Whether the program itself asks, possibly from within the work that the hand-over waits for.
   */
  readonly isOwn?: boolean;
  /** Set by a caller that knows more of the cause than the kind of its request shows. */
  readonly cause?: Cause | undefined;
}

/** A planned change that the program has not asked for. */
export const planned: HandOverMode = { waitsFor: 'all' };

/** The program's own `stepDown`, `pause` or `close`. */
export function ownMode(isGraceful: boolean): HandOverMode {
  return { waitsFor: isGraceful ? 'all' : 'none', isOwn: true };
}

/** Whether the hand-over waits for work in progress. */
export function isPlanned({ waitsFor }: HandOverMode): boolean {
  return waitsFor !== 'none';
}
