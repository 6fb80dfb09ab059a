/**
 * Moves the leadership to the candidate with the highest priority. In etcd the oldest candidate leads, so a leader hands over
 * when a preferred candidate is on standby. That one must have been there for a while without interruption, so leadership
 * moves this way at most once in that time, and never to a candidate that is crash-looping.
 */
import type { NodeId } from '@herald/core';
import type { Logger } from '@herald/program/log';
import type { Clock } from '../clock.ts';
import { pace } from '../config.ts';
import { describeTrouble, isElectorError } from '../errors.ts';
import type { CandidateKey } from './election-cache.ts';

/** Since when candidates are on standby, by the create revision of their keys. */
export type StandbySince = ReadonlyMap<bigint, number>;

export interface Preference {
  /** Of all that are preferred to the leader; to be handed in with the next look at the line. */
  readonly standing: StandbySince;
  /** Who shall lead; undefined: the leader leads on. */
  readonly favourite: NodeId | undefined;
}

/**
 * Looks at the line behind a leader.
 *
 * @param before What the last look has returned; empty at the first look of a leadership.
 */
export function prefer(
  line: readonly CandidateKey[],
  { priority, delayMs }: { readonly priority: number; readonly delayMs: number },
  before: StandbySince,
  nowMs: number,
): Preference {
  // One that was killed and started again can have two keys. The last one is the living one's.
  const living = new Map(line.map((each) => [each.proposal.leader.id, each]));
  const preferred = [...living.values()]
    .filter(({ proposal }) => proposal.priority > priority)
    .map((each) => ({ ...each, sinceMs: before.get(each.createRevision) ?? nowMs }));
  const [best] = preferred
    .filter(({ sinceMs }) => nowMs - sinceMs >= delayMs)
    .toSorted((a, b) => b.proposal.priority - a.proposal.priority);
  const standing = new Map(
    preferred.map(({ createRevision, sinceMs }) => [createRevision, sinceMs]),
  );
  return { standing, favourite: best?.proposal.leader.id };
}

export interface LeadingCandidacy {
  readonly priority: number;
  /** Each leadership, by the signal that aborts at its end. */
  readonly terms: AsyncIterable<{ readonly open: { readonly signal: AbortSignal } }>;
  readonly line: () => readonly CandidateKey[];
  /** Rejects with an `ElectorError` where that is not possible now. */
  readonly handOver: (to: NodeId) => Promise<unknown>;
}

/** Hands over whenever another candidate is preferred, until there are no more leaderships. */
export async function handOverToPreferred(
  { priority, terms, line, handOver }: LeadingCandidacy,
  delayMs: number,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Promise<void> {
  for await (const { open } of terms) {
    const { signal } = open;
    let standing: StandbySince = new Map();
    while (!signal.aborted) {
      const look = prefer(line(), { priority, delayMs }, standing, clock.nowMs());
      standing = look.standing;
      const { favourite } = look;
      if (favourite !== undefined) {
        // A candidate that is not Herald's may stand between: the next look tries again.
        await handOver(favourite).catch((error: unknown) => {
          const level = isElectorError(error) ? 'debug' : 'error';
          logger[level]({ favourite, reason: describeTrouble(error) }, 'not handed over yet');
        });
      }
      await clock.sleep(pace.preferIntervalMs(delayMs), signal);
    }
  }
}
