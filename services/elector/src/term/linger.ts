/**
 * Keeps a former leader's process for a moment after a hand-over (P12). Callers send to it until they hear of the successor,
 * perhaps from this very member. While it lives they get a refusal, and repeat the call. A connection that breaks as it exits
 * leaves them in doubt whether the call ran.
 */
import type { ElectionName, FencingToken } from '@herald/core';
import { successorOf } from './successor.ts';
import type { Surroundings } from './successor.ts';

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
  surroundings: Surroundings,
  hurry: AbortSignal,
): Promise<void> {
  if (ended.length === 0) return;
  await Promise.all(
    ended.map(({ election, token }) =>
      successorOf(surroundings, election, token, successorWaitMs, hurry),
    ),
  );
  await surroundings.clock.sleep(newsMs, hurry);
}
