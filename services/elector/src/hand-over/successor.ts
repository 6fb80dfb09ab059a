/** Waits until the successor of a leadership is known. */
import type { ElectionName, FencingToken, NodeId } from '@herald/core';
import { hasSuccessor } from '../campaign/decide.ts';
import type { ElectorClock } from '../time/clock.ts';
import { pace } from '../config.ts';
import type { Gossip } from '../gossip.ts';

export interface SuccessorContext {
  readonly clock: ElectorClock;
  readonly gossip: Pick<Gossip, 'held'>;
}

/** The successor, as soon as this elector's member knows it; undefined if the limit or `signal` ends the wait. */
export async function successorOf(
  { clock, gossip }: SuccessorContext,
  election: ElectionName,
  ended: FencingToken,
  limitMs: number = pace.successorMs,
  signal?: AbortSignal,
): Promise<NodeId | undefined> {
  using late = clock.timeout(limitMs, signal);
  while (!late.signal.aborted) {
    const record = gossip.held(election)?.sealed.record;
    if (record?.kind === 'leader' && hasSuccessor(ended, record.version)) return record.leader.id;
    await clock.sleep(pace.successorPollMs, late.signal);
  }
  return undefined;
}
