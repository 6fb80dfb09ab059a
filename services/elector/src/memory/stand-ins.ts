/** In-memory replacements for etcd, its history and the gossip member. None of them can fail. */
import { isBehind, isNewer, parseClusterName } from '@herald/core';
import type { Address, ElectionName, HeldRecord, Leader, NodeId } from '@herald/core';
import type { Member } from '@herald/member';
import { answerFieldsOf, encodeRecord } from '@herald/wire';
import type { Etcd, EtcdKey } from '../etcd/etcd.ts';
import type { History } from '../history/index.ts';
import { Changes } from '../time/wait.ts';

type KeyValue = Pick<EtcdKey, 'key' | 'value'> & { readonly leaseId?: bigint };

/** Keys with revisions. It has one writer, so it checks no conditions. */
export class MemoryKeys {
  readonly changes = new Changes();
  readonly #keys = new Map<string, EtcdKey>();
  #revision = 0n;

  get revision(): bigint {
    return this.#revision;
  }

  get(key: string): EtcdKey | undefined {
    return this.#keys.get(key);
  }

  /** The oldest first. */
  below(prefix: string): readonly EtcdKey[] {
    return [...this.#keys.values()].filter(({ key }) => key.startsWith(prefix));
  }

  put({ key, leaseId = 0n, value }: KeyValue): bigint {
    const modRevision = ++this.#revision;
    const before = this.#keys.get(key) ?? { key, leaseId, createRevision: modRevision };
    this.#keys.set(key, { ...before, value, modRevision });
    this.changes.notify();
    return modRevision;
  }

  remove(key: string): void {
    if (!this.#keys.delete(key)) return;
    this.#revision++;
    this.changes.notify();
  }
}

/** The calls that campaigns, pauses and jobs make. */
export function etcdOver(keys: MemoryKeys): Etcd {
  const etcd: Pick<Etcd, 'change' | 'create' | 'get' | 'getAll' | 'putIf' | 'remove'> & Disposable =
    {
      get: (key) => Promise.resolve(keys.get(key)),
      getAll: (names) => Promise.resolve(names.map((key) => keys.get(key))),
      putIf: (entry) => Promise.resolve(keys.put(entry)),
      change: (key, _, value) => Promise.resolve(keys.put({ key, value })),
      create: (entry) => {
        const revision = keys.put(entry);
        return Promise.resolve({ ...entry, createRevision: revision, modRevision: revision });
      },
      remove: (key) => {
        keys.remove(key);
        return Promise.resolve();
      },
      [Symbol.dispose]: () => undefined,
    };
  return etcd as Etcd;
}

/** A history that is never lost. */
export function intactHistory(): History {
  const history = {
    lineage: 0,
    refusal: undefined,
    markKey: 'mark',
    mark: { key: 'mark', createRevision: 0n, modRevision: 0n },
    accepted: { lineage: 0, markRevision: 0n },
    remember: () => undefined,
  };
  return history as unknown as History;
}

/** A member without links, which keeps the newest record of each election. */
export function loneMember(nodeId: NodeId, address: Address, standbys: readonly Leader[]): Member {
  const held = new Map<ElectionName, HeldRecord>();
  const versionOf = (election: ElectionName) => held.get(election)?.sealed.record.version;
  const closing = new AbortController();
  const cluster = parseClusterName('test');
  const members = standbys.map(({ id, electorAddress = address }) => ({
    contact: { nodeId: id, generation: 1, role: 'elector' as const, address: electorAddress },
    linked: true,
    self: false,
    roundTripMs: 0,
    inTree: false,
    facts: {
      status: 'up' as const,
      reachability: 'reachable' as const,
      suspected: false,
      unreachableForMs: 0,
      zone: '',
      build: '',
      metadata: {},
    },
  }));
  const member: Partial<Member> = {
    nodeId,
    address,
    cluster,
    closing: closing.signal,
    nowMs: () => 0,
    elections: () => [...held.keys()],
    leader: (election) => held.get(election),
    members: () => ({ cluster, members }),
    publish: (record) => {
      if (!isNewer(record.version, versionOf(record.election))) return false;
      const sealed = encodeRecord(record);
      held.set(record.election, { sealed, appliedAtMs: 0, ageAtApplyMs: 0, hops: 0 });
      return true;
    },
    answer: (election, minVersion) => ({
      ...answerFieldsOf(held.get(election), 0),
      behind: isBehind(versionOf(election), minVersion),
      ask: [],
      nodeId,
    }),
    close: () => {
      closing.abort();
      return Promise.resolve();
    },
  };
  return member as Member;
}
