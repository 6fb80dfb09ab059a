/**
 * Moves the leadership to the candidate with the highest priority. In etcd the oldest candidate
 * leads, so a leader hands over when a preferred candidate is on standby. That candidate must have
 * been on standby for a while without interruption, so leadership moves this way at most once in
 * that time, and never to a candidate that is crash-looping.
 */
import type { NodeId } from '@herald/core';
import type { Campaign } from '../campaign/campaign.ts';
import type { ElectorContext } from '../campaign/context.ts';
import { pace } from '../config.ts';
import { oneLineMessage, isElectorError } from '../errors.ts';
import type { CandidateKey } from '../candidates/election-cache.ts';

/**
 * The time since which each candidate has been on standby, indexed by the create revision of its
 * key.
 */
export type StandbySince = ReadonlyMap<bigint, number>;

interface Preference {
  /**
   * Since when each preferred candidate has been on standby. Pass it to the next call of `prefer`.
   */
  readonly standbySince: StandbySince;
  /** The candidate that should lead; undefined if the leader should stay. */
  readonly favourite: NodeId | undefined;
}

/**
 * Picks the standby that should replace the leader, if there is one.
 *
 * @param before The `standbySince` from the previous call; empty at the start of a leadership.
 */
export function prefer(
  line: readonly CandidateKey[],
  { priority, delayMs }: { readonly priority: number; readonly delayMs: number },
  before: StandbySince,
  nowMs: number,
): Preference {
  // An elector that was killed and restarted can have two keys. The last one belongs to the running
  // process.
  const liveCandidates = new Map(line.map((each) => [each.proposal.leader.id, each]));
  const preferred = [...liveCandidates.values()]
    .filter(({ proposal }) => proposal.priority > priority)
    .map((each) => ({ ...each, sinceMs: before.get(each.createRevision) ?? nowMs }));
  const [topCandidate] = preferred
    .filter(({ sinceMs }) => nowMs - sinceMs >= delayMs)
    .toSorted((a, b) => b.proposal.priority - a.proposal.priority);
  const standbySince = new Map(
    preferred.map(({ createRevision, sinceMs }) => [createRevision, sinceMs]),
  );
  return { standbySince, favourite: topCandidate?.proposal.leader.id };
}

/**
 * Hands over whenever another candidate is preferred, until there are no more leaderships.
 *
 * @param handOver Rejects with an `ElectorError` if the hand-over is not possible now.
 */
export async function handOverToPreferred(
  campaign: Campaign,
  handOver: (to: NodeId) => Promise<unknown>,
  { clock, logger, preemptDelayMs: delayMs }: ElectorContext,
): Promise<void> {
  const own = { priority: campaign.profile.priority, delayMs };
  for await (const { open } of campaign.terms()) {
    const { signal } = open;
    let standbySince: StandbySince = new Map();
    while (!signal.aborted) {
      const preference = prefer(campaign.candidates, own, standbySince, clock.nowMs());
      standbySince = preference.standbySince;
      const { favourite } = preference;
      if (favourite !== undefined) {
        // This can fail if a candidate that is not Herald's is ahead of the preferred one. The next
        // round tries again.
        await handOver(favourite).catch((error: unknown) => {
          const level = isElectorError(error) ? 'debug' : 'error';
          logger[level]({ favourite, reason: oneLineMessage(error) }, 'not handed over yet');
          // P6.1: an etcd that fails is not asked in every round, by every election.
          if (!isElectorError(error, 'HAND_OVER_REFUSED')) standbySince = new Map();
        });
      }
      await clock.sleep(pace.preferIntervalMs(delayMs), signal);
    }
  }
}
