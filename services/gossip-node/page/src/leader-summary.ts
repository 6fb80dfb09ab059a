/**
 * The present state of one election. A leader is no longer shown as current when its validity has run out since the
 * last update, even without a connection to the node.
 */
import type { ElectionFacts } from './contract.ts';
import { formatSpan } from './texts.ts';

export interface LeaderSummary {
  readonly tone: 'good' | 'bad' | 'unknown';
  /** Names the leader, or states that nobody leads. */
  readonly headline: string;
  readonly detail: string;
  /** The share of the lease that is left, from 0 to 1. */
  readonly leaseLeft: number;
  readonly leaseText: string;
}

/**
 * @param sinceUpdateMs Time since the node sent these facts.
 * @param isLost Whether the connection to the node is lost.
 */
export function leaderSummary(
  facts: ElectionFacts,
  sinceUpdateMs: number,
  isLost: boolean,
): LeaderSummary {
  const { status, handOver, leader, unknownHolder } = facts;
  const ageMs = facts.ageMs + sinceUpdateMs;
  const lastedMs = facts.sinceMs + sinceUpdateMs;
  const validForMs = Math.max(0, facts.validForMs - sinceUpdateMs);
  const nobody = { leaseLeft: 0, leaseText: 'no lease' };
  if (isLost && (status !== 'current' || validForMs === 0)) {
    const headline = 'Unknown who leads';
    const known = leader === undefined ? 'nobody led' : `${leader.id} led`;
    return { tone: 'unknown', headline, detail: `${known} ${formatSpan(ageMs)} ago`, ...nobody };
  }
  if (status === 'vacant' || leader === undefined) {
    const detail =
      unknownHolder === true
        ? "a candidate that is not Herald's holds the election"
        : `for ${formatSpan(lastedMs)}`;
    return { tone: 'bad', headline: 'Nobody leads', detail, ...nobody };
  }
  if (status === 'expired' || validForMs === 0) {
    const detail = `${leader.id} led; last heard of ${formatSpan(ageMs)} ago`;
    return { tone: 'bad', headline: 'No valid leader', detail, ...nobody };
  }
  return {
    tone: 'good',
    headline: leader.id,
    detail:
      handOver === undefined
        ? `has led for ${formatSpan(lastedMs)}`
        : `is handing over, and waits for ${handOver.waitingFor}`,
    leaseLeft: validForMs / (ageMs + validForMs),
    leaseText: `${(validForMs / 1_000).toFixed(1)} s left`,
  };
}
