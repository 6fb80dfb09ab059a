/** Creates a single key in a real etcd, by the call with which electors create theirs. */
import assert from 'node:assert/strict';
import type { Etcd, EtcdKey } from '../etcd/etcd.ts';

/** @param mark By default a key that does not exist, so that its condition holds. */
export async function createKey(
  etcd: Etcd,
  key: Pick<EtcdKey, 'key' | 'value' | 'leaseId'>,
  mark = { key: 'no-mark', modRevision: 0n },
): Promise<EtcdKey> {
  const [revision] = await etcd.edit([{ do: 'create', key }], mark);
  assert.ok(revision !== undefined, `${key.key} exists already`);
  return { ...key, createRevision: revision, modRevision: revision };
}
