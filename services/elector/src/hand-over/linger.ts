/**
 * Keeps a former leader's process alive until its callers have moved to the successor (P12.4).
 * While it is alive, they get a refusal and can safely retry. If a connection closes during a
 * request, they cannot tell whether the call ran. No fixed time is enough, because on a busy
 * machine the successor, a caller or this process may stall for longer.
 *
 * A standby can have callers too, although it never led. If its key becomes the lowest while it is
 * slow or shutting down, other electors announce it (P4.3).
 */
import type { ElectionName, FencingToken } from '@herald/core';
import { hasSuccessor } from '../campaign/decide.ts';
import { successorOf, type SuccessorContext } from './successor.ts';

/**
 * The limit of the wait for a successor. A standby takes over in milliseconds, and a dead standby
 * must not delay this process's exit.
 */
export const successorWaitMs = 1_000;
/**
 * The time for the update to reach callers, and for two checks by a load balancer such as the
 * shipped HAProxy.
 */
export const newsMs = 250;
/** A caller that has not heard of the successor calls again within its longest back-off, which is 500 ms by default. */
export const callerSilenceMs = 750;
/**
 * The limit for all these waits together, not counting stalls. With the limits for etcd and for
 * closing the member, it adds up to the 5 s in docs/HANDOVER.md.
 */
export const lingerMsMax = 1_500;

const stepMs = 25;
/**
 * If one step of the wait takes longer than this, the process has stalled. It has sent no updates
 * meanwhile, and read no request.
 */
const stalledStepMs = 100;

interface ReleasedKey {
  readonly election: ElectionName;
  readonly token: FencingToken;
  /** When a caller last named this token as that of the current leadership. */
  readonly calledAtMs: () => number;
}

/** @param released This elector's keys that had a standby behind them. */
export async function linger(
  released: readonly ReleasedKey[],
  context: SuccessorContext,
  hurry: AbortSignal,
): Promise<void> {
  const ended = released.filter((key) => mayHaveCallers(key, context));
  if (ended.length === 0) return;
  const { clock } = context;
  const startMs = clock.nowMs();
  await Promise.all(
    ended.map(({ election, token }) =>
      successorOf(context, election, token, successorWaitMs, hurry),
    ),
  );
  let newsAtMs = clock.nowMs();
  let leftMs = lingerMsMax - Math.min(newsAtMs - startMs, successorWaitMs);
  const isCalled = ({ calledAtMs }: ReleasedKey): boolean =>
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

/** Whether the key has been called, or the election has got as far as its epoch. */
function mayHaveCallers(
  { election, token, calledAtMs }: ReleasedKey,
  { gossip }: SuccessorContext,
): boolean {
  const known = gossip.held(election)?.sealed.record.version;
  return calledAtMs() > -Infinity || (known !== undefined && !hasSuccessor(known, token));
}
