/**
 * Checks the answers that callers got against the electors' logs (P2, P4).
 *
 * etcd elects a standby the moment the key in front of it is gone, and the standby leads when it has read that. If it
 * is slow, another elector names it first (P4.3). So an answer may come before the leadership that it names, but only
 * after such a record, and never while an earlier leadership goes on.
 */
import type { ObservedLeadership } from '@herald/lab';
import type { CallerReport } from './caller.ts';

export type Answer = Extract<CallerReport, { kind: 'answer' }>;

export interface ElectorLogs {
  readonly leaderships: readonly ObservedLeadership[];
  /** When an elector published the record of another one's leadership. */
  readonly vouchings: readonly { readonly epoch: bigint; readonly atMs: number }[];
  /** No answer is valid for longer than the leader's lease can live. */
  readonly ttlMs: number;
}

/**
 * @param answers The answers of each caller must be in the order in which it got them.
 * @returns A description of each wrong answer.
 */
export function findWrongAnswers(answers: readonly Answer[], logs: ElectorLogs): string[] {
  const newest = new Map<string, bigint>();
  return answers.flatMap((answer) => {
    const { caller, leaderId } = answer;
    const [epoch, known] = [BigInt(answer.epoch), newest.get(caller) ?? 0n];
    newest.set(caller, epoch);
    const fault = epoch < known ? `after epoch ${known}` : findFault(answer, logs);
    const told = `${caller} was told that ${leaderId} leads in epoch ${epoch}`;
    return fault === undefined ? [] : [`${told}, ${fault}`];
  });
}

function findFault(answer: Answer, logs: ElectorLogs): string | undefined {
  const { atMs, leaderId } = answer;
  const epoch = BigInt(answer.epoch);
  const named = logs.leaderships.find(
    (each) => each.electorId === leaderId && each.epoch === epoch,
  );
  if (named === undefined) return 'which it never did';
  const lateMs = atMs - (named.endMs ?? Infinity);
  if (lateMs > logs.ttlMs) return `${lateMs.toFixed(1)} ms after its end`;
  if (atMs >= named.startMs) return undefined;

  const early = `${(named.startMs - atMs).toFixed(1)} ms before its start`;
  const earlier = logs.leaderships.find(
    (each) => each.epoch < epoch && (each.endMs ?? Infinity) > atMs,
  );
  if (earlier !== undefined) return `${early}, and before the end of epoch ${earlier.epoch}`;
  const isVouchedFor = logs.vouchings.some((each) => each.epoch === epoch && each.atMs <= atMs);
  return isVouchedFor ? undefined : `${early}, although no other elector had vouched for it`;
}
