/**
 * The keys on one lease, as the read of a renewal showed them. Pure.
 *
 * Unlike `election-cache.ts`, this needs neither values nor the watch, so a renewal waits for
 * neither. If there are many keys, a read returns only their number and the changed ones. No key
 * was deleted if that number has grown by the keys that were created.
 */
import { formatLeaseId, type KeyHead, type KeysRead } from '../etcd/etcd.ts';
import { isContinued, proofOf, type Proof } from './election-cache.ts';

/** Up to this number, each read lists all keys, so it never needs a second round trip. */
const listedMax = 64;

export interface OwnKeys extends Proof {
  /** The number of all keys that the read covers, whoever owns them. */
  readonly count: number;
  /** The last revision at which one of those was written. */
  readonly changedAt: bigint;
  /** The keys on the lease, by name. */
  readonly heads: ReadonlyMap<string, KeyHead>;
}

/** Whether the next read asks only for the changes since `last`. */
export function isWorthContinuing(last: OwnKeys | undefined): last is OwnKeys {
  return last !== undefined && last.count > listedMax;
}

/** Whether a read of the changes since `last` proves that all keys of `last` are still there. */
export function keepsAll(last: OwnKeys, read: KeysRead): boolean {
  const created = read.keys.filter(({ createRevision }) => createRevision > last.revision);
  return isContinued(last, proofOf(read)) && read.count === last.count + created.length;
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
  return { ...proofOf(read), count: read.count, changedAt, heads };
}

/** Whether the key that was created at `epoch` had been deleted by the time of the read. */
export function isGone({ heads, revision }: OwnKeys, key: string, epoch: bigint): boolean {
  return epoch <= revision && heads.get(key)?.createRevision !== epoch;
}
