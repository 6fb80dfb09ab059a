/** Turns many edits into transactions that etcd accepts, and that do not hold up its other users. Pure. */
import type { ICompare, IRequestOp, IResponseOp } from 'etcd3';
import { toBytes } from './bytes.ts';

export interface EtcdKey {
  readonly key: string;
  readonly value: string;
  readonly createRevision: bigint;
  readonly modRevision: bigint;
  /** 0 if the key has no lease. */
  readonly leaseId: bigint;
}

/** A key to be written or deleted together with others. */
export type KeyEdit =
  | { readonly do: 'create'; readonly key: Pick<EtcdKey, 'key' | 'value' | 'leaseId'> }
  /** Puts a key without a lease, if it is still at `modRevision`. */
  | { readonly do: 'replace'; readonly key: Pick<EtcdKey, 'key' | 'value' | 'modRevision'> }
  | { readonly do: 'delete'; readonly key: Pick<EtcdKey, 'key' | 'modRevision'> }
  /** Deletes the key unconditionally. */
  | { readonly do: 'clear'; readonly key: Pick<EtcdKey, 'key'> };

/**
 * etcd allows 128 operations (`--max-txn-ops`) on each path into a transaction: the length of the
 * outer list, plus that of one inner list, and so on (`checkTxnRequest` in
 * `server/etcdserver/api/v3rpc/key.go`). So a longer list is sent as groups.
 */
const ungroupedOperationsMax = 100;
const groupSize = 32;

/** Half of the size that etcd accepts by default (`--max-request-bytes`). */
const bytesMax = 768 * 1_024;

/**
 * Before etcd applies a transaction, it checks for each put that the user may write every key that
 * the put's lease already has (`checkLeasePuts` in `server/etcdserver/apply/auth.go`, from 3.5.30,
 * 3.6.11 and 3.7 on). All other writes and linearizable reads wait meanwhile. This many checks take
 * some tens of milliseconds. A new lease has no keys, so its first transaction needs none.
 */
const leaseChecksMax = 10_000;

/**
 * Splits edits into transactions, which are to be sent one after the other.
 *
 * @param keysOnLease How many keys the lease of the created keys has before the first edit.
 * @param hasCredentials Whether the client sends credentials. etcd skips the permission checks otherwise.
 */
export function splitEdits(
  edits: readonly KeyEdit[],
  keysOnLease: number,
  hasCredentials = true,
): readonly KeyEdit[][] {
  const checksMax = hasCredentials ? leaseChecksMax : Infinity;
  const parts: KeyEdit[][] = [];
  let [bytes, created, existing] = [0, 0, keysOnLease];
  for (const edit of edits) {
    const creates = edit.do === 'create' ? 1 : 0;
    const { key } = edit;
    const size =
      2 * Buffer.byteLength(key.key) + Buffer.byteLength('value' in key ? key.value : '');
    const last = parts.at(-1);
    const fits = bytes + size <= bytesMax && (created + creates) * existing <= checksMax;
    if (last !== undefined && fits && last.length < groupSize ** 2) last.push(edit);
    else {
      parts.push([edit]);
      [bytes, created, existing] = [0, 0, existing + created];
    }
    bytes += size;
    created += creates;
  }
  return parts;
}

export function toOperations(part: readonly KeyEdit[]): IRequestOp[] {
  const operations = part.map(toOperation);
  if (operations.length <= ungroupedOperationsMax) return operations;
  return Array.from({ length: Math.ceil(operations.length / groupSize) }, (_, index) =>
    nestedTxn([], ...operations.slice(index * groupSize, (index + 1) * groupSize)),
  );
}

/** Whether the condition of each edit held, read from the answers to `toOperations`. */
export function whichSucceeded(part: readonly KeyEdit[], responses: IResponseOp[]): boolean[] {
  const isGrouped = part.length > ungroupedOperationsMax;
  const each = isGrouped ? responses.flatMap((group) => group.response_txn.responses) : responses;
  return each.map((response) => response.response_txn.succeeded);
}

/** Builds a nested transaction. If its compare fails, the rest of the outer transaction is still applied. */
function nestedTxn(compare: ICompare[], ...success: IRequestOp[]): IRequestOp {
  return { request_txn: { compare, success, failure: [] } };
}

function toOperation(edit: KeyEdit): IRequestOp {
  const name = edit.key.key;
  const key = toBytes(name);
  const deletion = { request_delete_range: { key } };
  switch (edit.do) {
    case 'create': {
      const put = { key, value: toBytes(edit.key.value), lease: edit.key.leaseId.toString() };
      return nestedTxn([revisionEquals(name, 'Create', 0n)], { request_put: put });
    }
    case 'replace':
      return nestedTxn([revisionEquals(name, 'Mod', edit.key.modRevision)], {
        request_put: { key, value: toBytes(edit.key.value) },
      });
    case 'delete':
      return nestedTxn([revisionEquals(name, 'Mod', edit.key.modRevision)], deletion);
    case 'clear':
      return nestedTxn([], deletion);
  }
}

/**
 * A condition that the key was created, or last changed, at that revision. 0 means that it does not
 * exist.
 */
export function revisionEquals(key: string, target: 'Create' | 'Mod', revision: bigint): ICompare {
  const at = revision.toString();
  const base = { result: 'Equal', key: toBytes(key) } as const;
  return target === 'Create'
    ? { ...base, target, create_revision: at }
    : { ...base, target, mod_revision: at };
}
