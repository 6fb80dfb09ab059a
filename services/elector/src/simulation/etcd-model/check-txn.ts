/** What etcd checks in a transaction before it looks at the caller or the store, in all branches. */
import type { IRequestOp, ITxnRequest } from 'etcd3';
import { contains, nameOf, rangeOf } from './key-range.ts';
import type { KeyRange } from './key-range.ts';
import { refusal } from './refusals.ts';

/** The default of `--max-txn-ops`. */
const operationsMax = 128;

export function checkTxn(request: ITxnRequest): void {
  checkShape(request, operationsMax);
  if (isReadOnly(request)) return;
  collectWrites(request.success);
  collectWrites(request.failure);
}

/** Such a transaction does not go through the log. One with an inner transaction always does. */
export function isReadOnly({ success = [], failure = [] }: ITxnRequest): boolean {
  return success.every(isRange) && failure.every(isRange);
}

/** Any member answers such a transaction from its own store, without asking the leader. */
export function isSerializable({ success = [], failure = [] }: ITxnRequest): boolean {
  return success.every(isSerializableRange) && failure.every(isSerializableRange);
}

function isRange(operation: IRequestOp): boolean {
  return operation.request_range !== undefined;
}

function isSerializableRange(operation: IRequestOp): boolean {
  return operation.request_range?.serializable === true;
}

/** An inner transaction may have as many operations as the longest list of the outer one leaves over. */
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
 * Refuses a key that is put twice, or put and deleted. The order is that of etcd's `checkIntervals`, which overlooks an
 * inner put that a later inner transaction deletes. It also overlooks a deletion of all keys from one key on.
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
