/** Compares what the observers reported with the actual leaderships. */
import type { ObservedLeadership } from '@herald/lab';
import type { Statement } from '../follower-worker.ts';
import type { Way } from '../ways.ts';
import type { StalenessEvent } from './events.ts';

export interface StalenessVerdict {
  readonly event: StalenessEvent;
  readonly way: Way;
  /** The time during which a former leader was named. */
  readonly wrongMs: number;
  /** The time during which no leader was named, whether or not there was one. */
  readonly unknownMs: number;
}

/**
 * etcd shows the next leader shortly before its elector learns that it leads, which does not count
 * as wrong.
 */
const electedBeforeMs = 1_000;

export function judge(
  statements: readonly Statement[],
  leaderships: readonly Pick<ObservedLeadership, 'electorId' | 'startMs' | 'endMs'>[],
  fromMs: number,
  toMs: number,
): Pick<StalenessVerdict, 'wrongMs' | 'unknownMs'> {
  const verdict = { wrongMs: 0, unknownMs: 0 };
  for (const [index, { atMs, leaderId }] of statements.entries()) {
    const statedFromMs = Math.max(fromMs, atMs);
    const statedToMs = Math.min(toMs, statements[index + 1]?.atMs ?? Infinity);
    const statedMs = Math.max(0, statedToMs - statedFromMs);
    if (leaderId === undefined) {
      verdict.unknownMs += statedMs;
      continue;
    }
    const ledMs = leaderships
      .filter(({ electorId }) => electorId === leaderId)
      .map(({ startMs, endMs = Infinity }) => {
        const ledFromMs = Math.max(statedFromMs, startMs - electedBeforeMs);
        return Math.max(0, Math.min(statedToMs, endMs) - ledFromMs);
      });
    verdict.wrongMs += Math.max(0, statedMs - ledMs.reduce((sum, each) => sum + each, 0));
  }
  return verdict;
}

/** The cases in which Herald named a former leader for longer than its limit. */
export function findBreaches(verdicts: readonly StalenessVerdict[]): readonly StalenessVerdict[] {
  return verdicts.filter(
    ({ event, way, wrongMs }) => way.startsWith('herald-') && wrongMs > event.limitMs,
  );
}
