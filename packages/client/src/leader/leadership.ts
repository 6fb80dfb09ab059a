/** Pure functions that tell running work or a response body whether its leader still leads. */
import type { ElectionName, Version } from '@herald/core';
import { HeraldClientError } from '../errors.ts';
import type { LeaderCache, KnownRecord } from './leader-cache.ts';

export function isSameLeadership(known: KnownRecord, { epoch, lineage }: Version): boolean {
  const { record } = known.sealed;
  return (
    record.kind === 'leader' && record.version.epoch === epoch && record.version.lineage === lineage
  );
}

/** @returns the `ABORTED` error if the leader of `version` has resigned, was replaced, or hangs */
export function endOfLeadership(
  election: ElectionName,
  { known, signs }: Pick<LeaderCache, 'known' | 'signs'>,
  version: Version,
): HeraldClientError | undefined {
  if (known === undefined) return undefined;
  // If only the leader's address has changed, work at the old address continues.
  if (isSameLeadership(known, version) && signs.hasFailedCheck !== true) return undefined;
  const { epoch, lineage } = known.sealed.record.version;
  const hasResigned = epoch === version.epoch && lineage === version.lineage;
  const what = hasResigned ? 'has resigned' : `was overtaken by epoch ${String(epoch)}`;
  return new HeraldClientError('ABORTED', `the leader of ${election} ${what}`);
}

/**
 * How long the election had been without a leader at the time of the last answer from a member. The time since that
 * answer is excluded, because the cached record also expires if the client is merely paused or disconnected.
 */
export function leaderlessMs({
  known,
  reportedAgeMs,
}: Pick<LeaderCache, 'known' | 'reportedAgeMs'>): number {
  if (known === undefined) return 0;
  const { record } = known.sealed;
  const validityMs = record.kind === 'leader' ? record.validityMs : 0;
  return Math.max(0, reportedAgeMs - validityMs);
}
