/**
 * Decides which of two records is newer. This order alone resolves all conflicts in Herald. It
 * compares the lineage first, which grows even if etcd loses its history, then the epoch,
 * the sequence and the renewal.
 *
 * Rule P2.1: The order is total, and merging two records takes the newer one.
 */

/** Version of a leader record. All parts are ≥ 0 and only grow. */
export interface Version {
  /** Follows the clock, so it grows even if etcd loses its data and restarts its revisions. */
  readonly lineage: number;
  /** etcd create revision of the leader's key. The fencing token is (lineage, epoch). */
  readonly epoch: bigint;
  /** etcd revision of the last change within the epoch. */
  readonly sequence: bigint;
  /** Counts the leader's heartbeats since `sequence` last changed. */
  readonly renewal: number;
}

/** Negative when `a` is older than `b`, positive when newer, 0 when they are the same version. */
export function compareVersions(a: Version, b: Version): number {
  if (a.lineage !== b.lineage) return a.lineage < b.lineage ? -1 : 1;
  if (a.epoch !== b.epoch) return a.epoch < b.epoch ? -1 : 1;
  if (a.sequence !== b.sequence) return a.sequence < b.sequence ? -1 : 1;
  if (a.renewal !== b.renewal) return a.renewal < b.renewal ? -1 : 1;
  return 0;
}

/** Whether `a` is strictly newer than `b`. Always true if `b` is undefined. */
export function isNewer(a: Version, b: Version | undefined): boolean {
  return b === undefined || compareVersions(a, b) > 0;
}

/**
 * Whether two versions are equal apart from their renewal counters. The distinction matters because
 * a change is urgent, while a renewal only refreshes what all members know already.
 */
export function isSameChange(a: Version, b: Version): boolean {
  return a.lineage === b.lineage && a.epoch === b.epoch && a.sequence === b.sequence;
}

/**
 * Whether `version` is older than `newest`. Renewal counters are ignored, because some renewals are always in transit.
 */
export function isBehind(version: Version | undefined, newest: Version | undefined): boolean {
  if (newest === undefined || version === undefined) return newest !== undefined;
  return isNewer(newest, version) && !isSameChange(newest, version);
}

export function changeOf(version: Version): Version {
  return version.renewal === 0 ? version : { ...version, renewal: 0 };
}

/** Formats a version as `lineage.epoch.sequence.renewal`. */
export function formatVersion(version: Version): string {
  return `${version.lineage}.${version.epoch}.${version.sequence}.${version.renewal}`;
}
