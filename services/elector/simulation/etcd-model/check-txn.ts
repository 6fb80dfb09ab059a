/**
 * The checks that etcd applies to all branches of a transaction, before it looks at the caller or
 * the store.
 */
import type { IRequestOp, ITxnRequest } from 'etcd3';
import { contains, nameOf, rangeOf, type KeyRange } from './key-range.ts';
import { refusal } from './refusals.ts';

/** The default of `--max-txn-ops`. */
const operationsMax = 128;

export function checkTxn(request: ITxnRequest): void {
  checkShape(request, operationsMax);
  if (isReadOnly(request)) return;
  collectWrites(request.success);
  collectWrites(request.failure);
}

/**
 * A read-only transaction does not go through the raft log. A transaction that contains another one
 * always does.
 */
export function isReadOnly({ success = [], failure = [] }: ITxnRequest): boolean {
  return success.every(isRange) && failure.every(isRange);
}

/**
 * Any etcd member answers a serializable transaction from its own store, without asking the leader.
 */
export function isSerializable({ success = [], failure = [] }: ITxnRequest): boolean {
  return success.every(isSerializableRange) && failure.every(isSerializableRange);
}

function isRange(operation: IRequestOp): boolean {
  return operation.request_range !== undefined;
}

function isSerializableRange(operation: IRequestOp): boolean {
  return operation.request_range?.serializable === true;
}

/**
 * The limit for an inner transaction is the outer transaction's limit minus the length of the outer
 * transaction's longest list.
 */
function checkShape({ compare = [], success = [], failure = [] }: ITxnRequest, room: number): void {
  const left = room - Math.max(compare.length, success.length, failure.length);
  if (left < 0) throw refusal('tooManyOperations');
  if (compare.some(({ key }) => !key?.length)) throw refusal('emptyKey');
  for (const operation of success) checkOperation(operation, left);
  for (const operation of failure) checkOperation(operation, left);
}

function checkOperation(operation: IRequestOp, room: number): void {
  const { request_txn: txn, request_put: put, request_range, request_delete_range } = operation;
  if (txn) checkShape(txn, room);
  else if (!(put ?? request_range ?? request_delete_range)?.key?.length) throw refusal('emptyKey');
  if (put?.ignore_lease && Number(put.lease ?? 0) !== 0) throw refusal('leaseProvided');
}

interface Writes {
  readonly puts: ReadonlySet<string>;
  readonly deletions: readonly KeyRange[];
}

/**
 * Refuses a key that is put twice, or put and deleted. The checks run in the same order as in
 * etcd's `checkIntervals`. Like etcd, they miss a put in an inner transaction whose key a later
 * inner transaction deletes. They also miss a deletion whose range has no upper end.
 */
function collectWrites(operations: readonly IRequestOp[] = []): Writes {
  const puts = new Set<string>();
  const deletions = operations.flatMap(({ request_delete_range: each }) =>
    each === undefined || nameOf(each.range_end) === '\0' ? [] : rangeOf(each),
  );
  const addPut = (name: string): void => {
    const isDeleted = deletions.some((range) => contains(range, name));
    if (isDeleted || puts.has(name)) throw refusal('duplicateKey');
    puts.add(name);
  };
  for (const { request_txn: txn } of operations) {
    if (txn === undefined) continue;
    const [success, failure] = [collectWrites(txn.success), collectWrites(txn.failure)];
    // Only one of the branches runs, so both may put the same key.
    new Set([...success.puts, ...failure.puts]).forEach(addPut);
    deletions.push(...success.deletions, ...failure.deletions);
  }
  for (const { request_put: put } of operations) if (put) addPut(nameOf(put.key));
  return { puts, deletions };
}
