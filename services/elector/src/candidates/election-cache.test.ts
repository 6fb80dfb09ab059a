import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { parseElectionName } from '@herald/core';
import { fc } from '@herald/testbed/properties';
import type { EtcdKey, KeysRead } from '../etcd/etcd.ts';
import { ElectionCache } from './election-cache.ts';

const [a, b] = [parseElectionName('a'), parseElectionName('b')];
const newCache = () =>
  new ElectionCache(
    new Map([
      ['p/a/', a],
      ['p/b/', b],
    ]),
  );

/** A minimal fake etcd, with keys and a revision. */
class Store {
  revision = 1n;
  readonly keys = new Map<string, EtcdKey>();

  put(key: string, leaseId = 7n): void {
    this.revision++;
    const { createRevision = this.revision } = this.keys.get(key) ?? {};
    const modRevision = this.revision;
    this.keys.set(key, { key, value: `v${modRevision}`, leaseId, createRevision, modRevision });
  }

  delete(key: string): boolean {
    if (!this.keys.delete(key)) return false;
    this.revision++;
    return true;
  }

  read(since: bigint): KeysRead<EtcdKey> {
    const keys = [...this.keys.values()].filter(({ modRevision }) => modRevision >= since);
    const { revision } = this;
    return {
      clusterId: '1',
      raftTerm: '2',
      markKey: undefined,
      revision,
      keys,
      count: this.keys.size,
    };
  }

  /** The keys that the cache must hold for an election. */
  describeKeys(election: string): string {
    return [...this.keys.values()]
      .filter(({ key }) => key.startsWith(`p/${election}/`) && key.split('/').length === 3)
      .sort((one, other) => (one.createRevision < other.createRevision ? -1 : 1))
      .map(({ key, value }) => `${key} ${value}`)
      .join();
  }
}

const described = (cache: ElectionCache, election: typeof a): string =>
  cache
    .of(election)
    .candidates.map(({ key, value }) => `${key} ${value}`)
    .join();

/** Updates the cache as the control loop does: an incremental read, then a full read if the cache requires it. */
function syncCache(cache: ElectionCache, store: Store): readonly string[] {
  const { since } = cache;
  const changed = cache.applyRead(store.read(since), since) ?? cache.applyRead(store.read(0n), 0n);
  assert.ok(changed);
  return [...changed].toSorted();
}

describe('the cached candidates of all elections', () => {
  test('the cache matches etcd after each read, even if the watch missed events or delivered them late', async () => {
    const name = fc.constantFrom('p/a/1', 'p/a/2', 'p/a/3', 'p/b/1', 'p/b/x/1', 'p/.paused/e');
    const step = fc.record({
      key: name,
      isDeletion: fc.boolean(),
      isSynced: fc.boolean(),
      delivery: fc.constantFrom('now', 'late', 'never'),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const [cache, store] = [newCache(), new Store()];
        const late: Parameters<ElectionCache['applyChange']>[0][] = [];
        syncCache(cache, store);
        for (const { isDeletion, isSynced, key, delivery } of steps) {
          if (isDeletion && !store.delete(key)) continue;
          if (!isDeletion) store.put(key);
          const change = { key, revision: store.revision, isDeleted: isDeletion };
          if (delivery === 'now') cache.applyChange(change);
          if (delivery === 'late') late.push(change);
          if (!isSynced) continue;
          syncCache(cache, store);
          assert.equal(described(cache, a), store.describeKeys('a'));
          assert.equal(described(cache, b), store.describeKeys('b'));
          for (const each of late.splice(0)) cache.applyChange(each);
          assert.equal(described(cache, a), store.describeKeys('a'));
        }
      }),
    );
  });

  test('a read that began before a watch reported a deletion does not restore the deleted key', () => {
    const [cache, store] = [newCache(), new Store()];
    store.put('p/a/1');
    store.put('p/a/2');
    syncCache(cache, store);
    const early = store.read(cache.since);
    store.delete('p/a/1');
    assert.ok(cache.applyChange({ key: 'p/a/1', revision: store.revision, isDeleted: true }));
    assert.ok(cache.applyRead(early, early.revision));
    assert.equal(described(cache, a), store.describeKeys('a'));
    assert.equal(cache.isUpToDate, false);
    assert.equal(cache.of(a).deletedAt, store.revision);
  });

  test('each changed election is reported once', () => {
    const [cache, store] = [newCache(), new Store()];
    store.put('p/a/1');
    assert.deepEqual(syncCache(cache, store), ['a']);
    assert.deepEqual(syncCache(cache, store), []);
    store.put('p/b/1');
    store.put('p/b/deeper/1');
    assert.deepEqual(syncCache(cache, store), ['b']);
    store.delete('p/a/1');
    assert.deepEqual(syncCache(cache, store), ['a'], 'a deletion that nobody told of');
  });

  test('a changed cluster id, lineage key or Raft term, or a lower revision, forces a full read', () => {
    const store = new Store();
    store.put('p/a/1');
    const others: readonly Partial<KeysRead>[] = [
      { clusterId: '9' },
      { raftTerm: '9' },
      { revision: 1n },
      { markKey: { key: 'm', value: '', leaseId: 0n, createRevision: 1n, modRevision: 1n } },
    ];
    for (const other of others) {
      const cache = newCache();
      syncCache(cache, store);
      const { since } = cache;
      assert.equal(cache.applyRead({ ...store.read(since), ...other }, since), undefined);
      assert.equal(cache.since, 0n);
    }
  });

  test('P2: after forgetRevisions(), a deletion seen before an etcd restore does not hide the restored key', () => {
    const [cache, lost, restored] = [newCache(), new Store(), new Store()];
    for (const store of [lost, restored]) store.put('p/a/1');
    syncCache(cache, lost);
    cache.applyChange({ key: 'p/a/1', revision: 50n, isDeleted: true });
    cache.forgetRevisions();
    assert.deepEqual(syncCache(cache, restored), ['a']);
    assert.equal(described(cache, a), restored.describeKeys('a'));
    assert.deepEqual([cache.of(a).deletedAt, cache.isUpToDate], [0n, true]);
  });

  test('a key without a lease is not a candidate, and a key below another prefix is ignored', () => {
    const [cache, store] = [newCache(), new Store()];
    store.put('p/a/dead', 0n);
    store.put('p/a/cluster/election/1');
    store.put('p/a/2');
    syncCache(cache, store);
    const { candidates, strays } = cache.of(a);
    assert.deepEqual(
      [candidates.map(({ key }) => key), strays.map(({ key }) => key)],
      [['p/a/2'], ['p/a/dead']],
    );
  });
});
