/** One leadership, as a program holds it. */
import { fieldsToJson, printableToken } from '@herald/core';
import type { FencingToken } from '@herald/core';
import type { Ticket } from '../campaign/lease.ts';

/** One leadership, from its start to its end. */
export interface Leadership {
  /** Grows with every leadership. Write it with all that the leader writes, behind a `fence`. As text it is `0:17`. */
  readonly token: FencingToken;
  /** The token's epoch, for display. */
  readonly epoch: bigint;
  /**
   * Aborts when the work has to stop: the leadership has ended, or is being handed over. Its reason is an `ElectorError` that
   * says why. In a process that was paused it has not aborted yet when the process wakes up: ask `isLeader()` before each
   * piece of work.
   */
  readonly signal: AbortSignal;
  /** Whether it goes on now, by the clock. Once false, always false. */
  readonly isLeader: () => boolean;
  /** How long it goes on if no more renewal succeeds, in milliseconds; 0 when it is over. */
  readonly leadingForMs: () => number;
}

/** @param signal Ends it, at the latest with the ticket. */
export function toLeadership(ticket: Ticket, signal: AbortSignal): Leadership {
  const { epoch, lease, lineage } = ticket;
  const isLeader = (): boolean => ticket.isLeader() && !signal.aborted;
  const leadership = {
    token: printableToken({ lineage, epoch }),
    epoch,
    signal,
    isLeader,
    leadingForMs: () => (isLeader() ? lease.remainingMs() : 0),
    // Enumerable, so that copies such as a job's run have it too.
    toJSON: fieldsToJson,
  };
  return leadership;
}
