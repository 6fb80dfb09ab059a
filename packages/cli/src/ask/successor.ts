/** Finds out who leads after a step-down. An elector reports that by itself only if the order named a successor. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Operator } from '@herald/client';
import type { NodeId } from '@herald/core';
import { timeLimit } from '@herald/program/clock';

/** A standby takes over within milliseconds. If it has crashed unnoticed, the command does not wait for its lease to end. */
const patienceMs = 3_000;
const askEveryMs = 50;

/** Undefined if the elector learns of no later leader in time. The step-down has happened, so this never fails. */
export async function awaitSuccessor(
  operator: Pick<Operator, 'status'>,
  ended: { readonly election: string; readonly epoch: bigint },
  call: { readonly signal: AbortSignal; readonly timeoutMs: number },
): Promise<NodeId | undefined> {
  using limit = timeLimit(Math.min(patienceMs, call.timeoutMs), call.signal);
  const { signal } = limit;
  const question = { election: ended.election, signal, timeoutMs: patienceMs };
  do {
    const status = await operator.status(question).catch(() => undefined);
    const record = status?.elections[0]?.best.carried?.sealed.record;
    if (record?.kind === 'leader' && record.version.epoch > ended.epoch) return record.leader.id;
  } while (await sleep(askEveryMs, true, { signal }).catch(() => false));
  return undefined;
}
