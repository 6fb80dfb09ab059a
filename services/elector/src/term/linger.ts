/**
 * Keeps a former leader's process until its callers have gone to the successor (P12). While it lives they get a refusal, and
 * repeat the call. A connection that closes under a request leaves them in doubt whether the call ran.
 *
 * No fixed time is enough on a busy machine, because the successor, a caller or this process may stall for longer.
 */
import type { ElectionName, FencingToken } from '@herald/core';
import { successorOf } from './successor.ts';
import type { Surroundings } from './successor.ts';

/** A standby takes over in milliseconds. One that has died must not hold up the exit. */
export const successorWaitMs = 1_000;
/** For the news to reach callers, and for two checks of a load balancer such as the shipped HAProxy. */
export const newsMs = 250;
/** A caller that has not heard of the successor calls again within its longest back-off, which is 500 ms by default. */
export const callerSilenceMs = 750;
/** For all of these together, without stalls. With the limits for etcd and for the member's end, it makes the 5 s of docs/HANDOVER.md. */
export const lingerMsMax = 1_500;

const stepMs = 25;
/** A step that takes longer shows that this process has stalled. It has sent no news meanwhile, and read no request. */
const stalledStepMs = 100;

export interface FormerLeadership {
  readonly election: ElectionName;
  readonly token: FencingToken;
  /** When a caller last took it for the present one. */
  readonly calledAtMs: () => number;
}

/** @param ended Leaderships that had a standby. */
export async function linger(
  ended: readonly FormerLeadership[],
  surroundings: Surroundings,
  hurry: AbortSignal,
): Promise<void> {
  if (ended.length === 0) return;
  const { clock } = surroundings;
  const startMs = clock.nowMs();
  await Promise.all(
    ended.map(({ election, token }) =>
      successorOf(surroundings, election, token, successorWaitMs, hurry),
    ),
  );
  let newsAtMs = clock.nowMs();
  let leftMs = lingerMsMax - Math.min(newsAtMs - startMs, successorWaitMs);
  const isCalled = ({ calledAtMs }: FormerLeadership): boolean =>
    clock.nowMs() - calledAtMs() < callerSilenceMs;
  const isNeeded = (): boolean => clock.nowMs() - newsAtMs < newsMs || ended.some(isCalled);
  while (!hurry.aborted && leftMs > 0 && isNeeded()) {
    const beforeMs = clock.nowMs();
    await clock.sleep(Math.min(stepMs, leftMs), hurry);
    const tookMs = clock.nowMs() - beforeMs;
    if (tookMs > stalledStepMs) newsAtMs = clock.nowMs();
    // The end of a stall is the worst moment to leave, because requests have piled up.
    leftMs -= Math.min(tookMs, stalledStepMs);
  }
}
