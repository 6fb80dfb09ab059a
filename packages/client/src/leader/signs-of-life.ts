/**
 * Pure functions that infer from a leader's records whether it is still alive. This determines how long a call waits
 * for the response of a leader that has been replaced.
 */
import type { HeldRecord, LeaderClaim } from '@herald/core';
import { defaults } from '../base/tuning.ts';

/** Evidence that a leader is alive. Times are on the client's clock. */
export interface SignsOfLife {
  /** The latest expiry time among the leader's records. It is kept even if the leader invalidates its record early. */
  readonly validUntilMs: number;
  /** Whether another elector issued the latest record on the leader's behalf, because the leader had gone silent. */
  readonly isVouchedFor: boolean;
  /** When the leader invalidated (retracted) its own record ahead of the expiry. */
  readonly retractedAtMs?: number | undefined;
  readonly hasFailedCheck?: boolean | undefined;
}

export const noSigns: SignsOfLife = { validUntilMs: -Infinity, isVouchedFor: false };

/** @param before The result for the previous record of the same leadership, or `noSigns`. */
export function withRecord(
  before: SignsOfLife,
  { issuer, leader, validityMs, hasFailedCheck }: LeaderClaim,
  { ageAtApplyMs, appliedAtMs }: Pick<HeldRecord, 'ageAtApplyMs' | 'appliedAtMs'>,
): SignsOfLife {
  const issuedMs = appliedAtMs - ageAtApplyMs;
  const isIssuedByLeader = issuer === leader.id;
  const validUntilMs = Math.max(before.validUntilMs, issuedMs + validityMs);
  if (validityMs > 0) return { validUntilMs, isVouchedFor: !isIssuedByLeader };
  // A healthy leader retracts its record before the record expires. A late retraction means that the leader stalled or
  // lost etcd.
  const isRetractedInTime =
    isIssuedByLeader && !before.isVouchedFor && issuedMs < before.validUntilMs;
  return {
    ...before,
    retractedAtMs: isRetractedInTime ? issuedMs : before.retractedAtMs,
    hasFailedCheck,
  };
}

/** The client's state at the moment when it learnt that the leader was replaced during the work. */
export interface Replacement {
  readonly signs: SignsOfLife;
  readonly atMs: number;
  readonly seesRenewals: boolean;
}

export interface AnswerWaits {
  readonly lastAnswerMs: number;
  /** How long the work of `withLeader` waits for a leader that is alive. */
  readonly aliveAnswerMs: number;
}

/**
 * Rule P5.8: After the leader is replaced, non-idempotent work waits for its response until the call's deadline if the
 * old leader is alive, and otherwise for `lastAnswerMs`, except that:
 * - no work waits for more than 500 ms if the old leader's health checks timed out;
 * - `withLeader` waits no longer than a `lastAnswerMs` that the user has set.
 *
 * @param isSent Whether a request of `client.fetch` may have reached the leader. Undefined for other work.
 */
export function gracePeriodMs(
  { atMs, seesRenewals, signs }: Replacement,
  isSent: boolean | undefined,
  { aliveAnswerMs, lastAnswerMs }: AnswerWaits,
): number {
  // The elector reports only checks that time out, because a draining service fails its check but still responds.
  // A request that was not sent is repeated at the successor, so it has nothing to wait for.
  if (signs.hasFailedCheck === true || isSent === false)
    return Math.min(lastAnswerMs, defaults.lastAnswerMs);
  // The leader counts as alive if it was replaced, or retracted its record, before that record expired.
  // Without a healthy watch, assume that the leader is alive. The client may just have missed the renewals, for example
  // because a deployment restarted the watched member.
  const isAlive = signs.retractedAtMs !== undefined || atMs < signs.validUntilMs || !seesRenewals;
  if (!isAlive) return lastAnswerMs;
  return isSent === true ? Infinity : aliveAnswerMs;
}

/**
 * Rule P5.11: If the leader retracts its record before it expires, an unsent gRPC call waits for the successor
 * within the client's time limit, even on a channel without Herald's interceptor.
 */
export function successorDueInMs(
  { retractedAtMs = -Infinity }: SignsOfLife,
  nowMs: number,
  timeoutMs: number,
): number {
  return Math.max(0, retractedAtMs + timeoutMs - nowMs);
}
