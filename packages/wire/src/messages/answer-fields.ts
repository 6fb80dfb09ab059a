/**
 * The fields of an answer that describe a held record: its content, its age and its remaining
 * validity.
 */
import { ageMs, recordStatus, timestamp, validForMs, type HeldRecord } from '@herald/core';
import type { LeaderAnswer } from './node-messages.ts';

export function answerFieldsOf(
  held: HeldRecord | undefined,
  nowMs: number,
): Pick<LeaderAnswer, 'status' | 'carried' | 'validForMs' | 'sentAtMs'> {
  const sentAtMs = timestamp(nowMs);
  if (held === undefined) {
    return { status: 'unknown', carried: undefined, validForMs: 0, sentAtMs };
  }
  return {
    status: recordStatus(held, nowMs),
    carried: { sealed: held.sealed, ageMs: ageMs(held, nowMs), hops: held.hops },
    validForMs: validForMs(held, nowMs),
    sentAtMs,
  };
}
