/**
 * Tells the caller of an elector that does not lead what to do: go to the known leader, or retry
 * after a delay.
 */
import type { NodeId } from '@herald/core';
import type { LeaderAnswer } from '@herald/wire';
import { pace } from '../config.ts';

/**
 * The retry delay in whole milliseconds. It is 0 if the record names another elector that can lead,
 * so the caller should go there at once.
 *
 * @param leaderAnswer what the local gossip member knows about the leader
 * @param self the answering elector, and the TTL of its leases
 */
export function retryAfterMs(
  leaderAnswer: LeaderAnswer,
  self: { readonly id: NodeId; readonly ttlMs: number },
): number {
  const record = leaderAnswer.carried?.sealed.record;
  const publishIntervalMs = Math.ceil(pace.publishIntervalMs(self.ttlMs));
  // The caller knows a newer leadership than this member, so a redirect would not help. Gossip will catch up soon.
  if (leaderAnswer.behind) return pace.retryVacantMs;
  if (record?.kind === 'vacancy' && record.unknownHolder !== true) return pace.retryVacantMs;
  if (leaderAnswer.status !== 'current' || record?.kind !== 'leader') return publishIntervalMs;
  if (record.leader.id !== self.id) return 0;
  // The gossiped record still names this elector although it no longer leads. The successor's record is on its way.
  return Math.ceil(
    Math.min(Math.max(leaderAnswer.validForMs, pace.retryVacantMs), publishIntervalMs),
  );
}
