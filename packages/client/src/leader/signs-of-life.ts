/**
 * Infers from a leadership's records whether its leader is still alive. That decides how long a caller waits for the
 * leader's answer after it was replaced. Pure.
 */
import type { HeldRecord, LeaderClaim } from '@herald/core';
import { defaults } from '../base/tuning.ts';

/** Times are on the client's clock. */
export interface SignsOfLife {
  /** When its records expire, apart from a retraction. */
  readonly validUntilMs: number;
  /** Whether another elector issued the last of them, because the leader had fallen silent. */
  readonly isVouchedFor: boolean;
  /** When the leader retracted a record of its own that was still valid. */
  readonly retractedAtMs?: number | undefined;
  readonly hasFailedCheck?: boolean | undefined;
}

export const noSigns: SignsOfLife = { validUntilMs: -Infinity, isVouchedFor: false };

/** @param before The signs of the same leadership, or `noSigns`. */
export function withRecord(
  before: SignsOfLife,
  { issuer, leader, validityMs, hasFailedCheck }: LeaderClaim,
  { ageAtApplyMs, appliedAtMs }: Pick<HeldRecord, 'ageAtApplyMs' | 'appliedAtMs'>,
): SignsOfLife {
  const issuedMs = appliedAtMs - ageAtApplyMs;
  const isOwn = issuer === leader.id;
  const validUntilMs = Math.max(before.validUntilMs, issuedMs + validityMs);
  if (validityMs > 0) return { validUntilMs, isVouchedFor: !isOwn };
  // A leader that retracts later was blocked, or has lost etcd.
  const isTimely = isOwn && !before.isVouchedFor && issuedMs < before.validUntilMs;
  return { ...before, retractedAtMs: isTimely ? issuedMs : before.retractedAtMs, hasFailedCheck };
}

/** The moment at which a client learns that the leader of some work no longer leads. */
export interface Replacement {
  readonly signs: SignsOfLife;
  readonly atMs: number;
  readonly seesRenewals: boolean;
}

/**
 * Rule P5.8: After the replacement, work that is not idempotent waits `lastAnswerMs` for its answer. A request that
 * `client.fetch` has sent waits up to the call's limit if the former leader is alive: it was replaced while its record
 * was valid, or retracted it in time. After health checks that timed out, no work waits for more than 500 ms. The
 * elector does not report other failures of a check, because a service that drains still answers.
 *
 * @param isSent Whether a request of `client.fetch` may have reached the leader. Undefined for other work.
 */
export function patienceMs(
  { atMs, seesRenewals, signs }: Replacement,
  isSent: boolean | undefined,
  lastAnswerMs: number,
): number {
  // A request that was not sent is repeated at the successor, so it has nothing to wait for.
  if (signs.hasFailedCheck === true || isSent === false)
    return Math.min(lastAnswerMs, defaults.lastAnswerMs);
  // A deployment stops the watched member too, so the client's copy can expire although it was renewed.
  const isAlive = signs.retractedAtMs !== undefined || atMs < signs.validUntilMs || !seesRenewals;
  return isSent === true && isAlive ? Infinity : lastAnswerMs;
}

/**
 * Rule P5.11: After a retraction in time, a stub's call that was not sent waits for the successor, for up to 5 s. A
 * vacancy, or a record that has merely expired, fails it at once.
 */
export function successorDueInMs(
  { retractedAtMs = -Infinity }: SignsOfLife,
  nowMs: number,
): number {
  return Math.max(0, retractedAtMs + defaults.timeoutMs - nowMs);
}
