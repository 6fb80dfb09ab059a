/**
 * P12.4: every end of a leadership waits for known work, unless the lease has ended or somebody has explicitly
 * asked otherwise. This file has all limits of that wait. If several apply, the shortest counts.
 */
import type { Ending } from './ending.ts';
import type { Work, WorkKind } from './work.ts';

export interface WaitLimits {
  readonly stopTimeoutMs: number;
  /** The limit of every wait: `stopTimeoutMs` if the program has set that option, and otherwise Infinity. */
  readonly waitMsMax: number;
}

/**
 * One slow caller must not keep all others waiting, and a command is killed. A result is Herald's own write, which a
 * full etcd refuses for ever. With `--stop-delay`, the stop timeout is that delay.
 */
const limitedKinds: readonly WorkKind[] = ['call', 'command', 'delay', 'result'];

export function waitLimitMs(
  { ending, isOwn }: { readonly ending: Ending; readonly isOwn?: boolean },
  { finishMs, kind }: Pick<Work, 'finishMs' | 'kind'>,
  { leaseMs, stopTimeoutMs, waitMsMax }: WaitLimits & { readonly leaseMs: number },
): number {
  // A closing process may soon be killed, and a program that asks may be waiting for itself.
  const isHurried = ending === 'closing' || isOwn === true;
  const isLimited = isHurried || limitedKinds.includes(kind) || finishMs !== undefined;
  // No operator can reach an elector that the cluster refuses, so nobody could end its wait.
  const isUnfit = ending === 'unhealthy' || ending === 'outranked' || ending === 'refused';
  // A promise ends within a lease by itself. Its limit only tells operators so.
  const longestMs = isUnfit || kind === 'promise' ? leaseMs : Infinity;
  return Math.min(isLimited ? stopTimeoutMs : waitMsMax, longestMs);
}
