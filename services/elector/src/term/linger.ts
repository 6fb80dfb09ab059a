/**
 * Keeps a former leader's process for a moment after a hand-over (P12). Callers send to it until they hear of the successor,
 * perhaps from this very member. While it lives they get a refusal, and repeat the call. A connection that breaks as it exits
 * leaves them in doubt whether the call ran.
 */
import type { ElectionName, FencingToken } from '@herald/core';
import { hasSuccessor } from '../campaign/decide.ts';
import type { Clock } from '../clock.ts';
import { pace } from '../config.ts';
import type { Gossip } from '../gossip.ts';

/** A standby takes over in milliseconds. One that has died must not hold up the exit. */
export const successorWaitMs = 1_000;
/** For the news to reach callers, and for two checks of a load balancer such as the shipped HAProxy. */
export const newsMs = 250;

export interface FormerLeadership {
  readonly election: ElectionName;
  readonly token: FencingToken;
}

/** @param ended Leaderships that had a standby. */
export async function linger(
  ended: readonly FormerLeadership[],
  { clock, gossip }: { readonly clock: Clock; readonly gossip: Pick<Gossip, 'leader'> },
  hurry: AbortSignal,
): Promise<void> {
  if (ended.length === 0) return;
  const isSucceeded = ({ election, token }: FormerLeadership): boolean => {
    const version = gossip.leader(election)?.sealed.record.version;
    return version !== undefined && hasSuccessor(token, version);
  };
  using late = clock.timeout(successorWaitMs, hurry);
  while (!late.signal.aborted && !ended.every(isSucceeded)) {
    await clock.sleep(pace.successorPollMs, late.signal);
  }
  await clock.sleep(newsMs, hurry);
}
