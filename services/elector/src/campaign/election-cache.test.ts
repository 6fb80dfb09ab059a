import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { parseElectionName } from '@herald/core';
import { fc } from '@herald/testbed/properties';
import type { EtcdKey, KeysRead } from '../etcd/etcd.ts';
import { ElectionCache } from './election-cache.ts';

const [a, b] = [parseElectionName('a'), parseElectionName('b')];
const newLines = () =>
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
  line(election: string): string {
    return [...this.keys.values()]
      .filter(({ key }) => key.startsWith(`p/${election}/`) && key.split('/').length === 3)
      .sort((one, other) => (one.createRevision < other.createRevision ? -1 : 1))
      .map(({ key, value }) => `${key} ${value}`)
      .join();
  }
}

const described = (lines: ElectionCache, election: typeof a): string =>
  lines
    .of(election)
    .candidates.map(({ key, value }) => `${key} ${value}`)
    .join();

/** Updates the cache as the control loop does: an incremental read, then a full read if the cache requires it. */
function look(lines: ElectionCache, store: Store): readonly string[] {
  const { since } = lines;
  const changed = lines.applyRead(store.read(since), since) ?? lines.applyRead(store.read(0n), 0n);
  assert.ok(changed);
  return [...changed].toSorted();
}

describe('the cached candidates of all elections', () => {
  test('the cache matches etcd after each read, even if the watch missed events or delivered them late', () => {
    const name = fc.constantFrom('p/a/1', 'p/a/2', 'p/a/3', 'p/b/1', 'p/b/x/1', 'p/.paused/e');
    const step = fc.record({
      key: name,
      isDeletion: fc.boolean(),
      isLooked: fc.boolean(),
      told: fc.constantFrom('now', 'late', 'never'),
    });
    fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const [lines, store] = [newLines(), new Store()];
        const late: Parameters<ElectionCache['applyChange']>[0][] = [];
        look(lines, store);
        for (const { isDeletion, isLooked, key, told } of steps) {
          if (isDeletion && !store.delete(key)) continue;
          if (!isDeletion) store.put(key);
          const change = { key, revision: store.revision, isDeleted: isDeletion };
          if (told === 'now') lines.applyChange(change);
          if (told === 'late') late.push(change);
          if (!isLooked) continue;
          look(lines, store);
          assert.equal(described(lines, a), store.line('a'));
          assert.equal(described(lines, b), store.line('b'));
          for (const each of late.splice(0)) lines.applyChange(each);
          assert.equal(described(lines, a), store.line('a'));
        }
      }),
    );
  });

  test('a read that began before a watch reported a deletion does not restore the deleted key', () => {
    const [lines, store] = [newLines(), new Store()];
    store.put('p/a/1');
    store.put('p/a/2');
    look(lines, store);
    const early = store.read(lines.since);
    store.delete('p/a/1');
    assert.ok(lines.applyChange({ key: 'p/a/1', revision: store.revision, isDeleted: true }));
    assert.ok(lines.applyRead(early, early.revision));
    assert.equal(described(lines, a), store.line('a'));
    assert.equal(lines.isUpToDate, false);
    assert.equal(lines.of(a).deletedAt, store.revision);
  });

  test('each changed election is reported once', () => {
    const [lines, store] = [newLines(), new Store()];
    store.put('p/a/1');
    assert.deepEqual(look(lines, store), ['a']);
    assert.deepEqual(look(lines, store), []);
    store.put('p/b/1');
    store.put('p/b/deeper/1');
    assert.deepEqual(look(lines, store), ['b']);
    store.delete('p/a/1');
    assert.deepEqual(look(lines, store), ['a'], 'a deletion that nobody told of');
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
      const lines = newLines();
      look(lines, store);
      const { since } = lines;
      assert.equal(lines.applyRead({ ...store.read(since), ...other }, since), undefined);
      assert.equal(lines.since, 0n);
    }
  });

  test('P2: after forgetRevisions(), a deletion seen before an etcd restore does not hide the restored key', () => {
    const [cache, lost, restored] = [newLines(), new Store(), new Store()];
    for (const store of [lost, restored]) store.put('p/a/1');
    look(cache, lost);
    cache.applyChange({ key: 'p/a/1', revision: 50n, isDeleted: true });
    cache.forgetRevisions();
    assert.deepEqual(look(cache, restored), ['a']);
    assert.equal(described(cache, a), restored.line('a'));
    assert.deepEqual([cache.of(a).deletedAt, cache.isUpToDate], [0n, true]);
  });

  test('a key without a lease is not a candidate, and a key below another prefix is ignored', () => {
    const [lines, store] = [newLines(), new Store()];
    store.put('p/a/dead', 0n);
    store.put('p/a/cluster/election/1');
    store.put('p/a/2');
    look(lines, store);
    const { candidates, strays } = lines.of(a);
    assert.deepEqual(
      [candidates.map(({ key }) => key), strays.map(({ key }) => key)],
      [['p/a/2'], ['p/a/dead']],
    );
  });
});
