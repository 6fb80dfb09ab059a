/**
 * The keys on one lease, according to the read that accompanies a lease renewal. Pure.
 *
 * Unlike `election-cache.ts`, this needs neither values nor the watch, so a renewal waits for neither. If there are
 * many keys, a read returns only the key count and the changed keys. If the count has grown by exactly the number of
 * new keys, no key was deleted.
 */
import { formatLeaseId, type KeyHead, type KeysRead } from '../etcd/etcd.ts';
import { continuesHistory, proofOf, type Proof } from './election-cache.ts';

/**
 * Up to this key count and length of a name, reads list all keys, because an incremental read can need a second round
 * trip.
 */
const fullReadKeysMax = 64;
const fullReadNameMax = 4_096;

export interface OwnKeys extends Proof {
  /** The number of all keys that the read covers, whoever owns them. */
  readonly count: number;
  /** Whether another user of etcd has stored a long name among them. */
  readonly hasLongName: boolean;
  /** The highest mod revision among all keys that the read covers. */
  readonly changedAt: bigint;
  readonly heads: ReadonlyMap<string, KeyHead>;
}

/** Whether the next read asks only for the changes since `last`. */
export function shouldReadIncrementally(last: OwnKeys | undefined): last is OwnKeys {
  return last !== undefined && (last.count > fullReadKeysMax || last.hasLongName);
}

/** Whether a read of the changes since `last` proves that all keys of `last` are still there. */
export function provesNoDeletion(last: OwnKeys, read: KeysRead): boolean {
  const created = read.keys.filter(({ createRevision }) => createRevision > last.revision);
  return continuesHistory(last, proofOf(read)) && read.count === last.count + created.length;
}

/** @param last Given if `read` lists only the changes since then. */
export function ownKeysOf(leaseId: bigint, read: KeysRead, last?: OwnKeys): OwnKeys {
  const suffix = `/${formatLeaseId(leaseId)}`;
  const heads = new Map(last?.heads);
  let changedAt = last?.changedAt ?? 0n;
  for (const head of read.keys) {
    if (head.key.endsWith(suffix)) heads.set(head.key, head);
    if (head.modRevision > changedAt) changedAt = head.modRevision;
  }
  const hasLongName =
    last?.hasLongName === true || read.keys.some(({ key }) => key.length > fullReadNameMax);
  return { ...proofOf(read), count: read.count, hasLongName, changedAt, heads };
}

/** Whether the key that was created at `epoch` had been deleted by the time of the read. */
export function isGone({ heads, revision }: OwnKeys, key: string, epoch: bigint): boolean {
  return epoch <= revision && heads.get(key)?.createRevision !== epoch;
}
