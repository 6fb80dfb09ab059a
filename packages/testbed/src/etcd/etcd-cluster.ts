/** A running etcd: one that we started, one in a container, or an external one. */
import { countConnections } from '../program/processes.ts';
import { readKeys, readStatus, touchKey, type EtcdCredentials, type EtcdKey } from './ask-etcd.ts';
import type { EtcdMember } from './etcd-member.ts';
import type { EtcdSource } from './find-etcd.ts';

export interface EtcdParts {
  readonly source: EtcdSource;
  readonly endpoints: readonly string[];
  readonly version: string;
  readonly members?: readonly EtcdMember[];
  /** Stops this etcd and removes its data. */
  readonly end?: () => Promise<void>;
}

export class EtcdCluster implements AsyncDisposable {
  readonly source: EtcdSource;
  /** URLs for clients, one for each member. */
  readonly endpoints: readonly string[];
  readonly version: string;
  /**
   * The members that can be stopped and started. Empty for a container and for an external etcd.
   */
  readonly members: readonly EtcdMember[];
  readonly #end: () => Promise<void>;
  #ending: Promise<void> | undefined;

  constructor({ source, endpoints, version, members = [], end }: EtcdParts) {
    this.source = source;
    this.endpoints = endpoints;
    this.version = version;
    this.members = members;
    this.#end = end ?? (() => Promise.resolve());
  }

  /** The credentials for requests to this etcd. */
  protected get access(): EtcdCredentials {
    return {};
  }

  /** All keys with this prefix, in the order of their creation. */
  keys(prefix: string): Promise<readonly EtcdKey[]> {
    return anyOf(this.endpoints, (endpoint) => readKeys(endpoint, prefix, this.access));
  }

  /** Raises etcd's revision by `count`, by writing to a key outside all elections. */
  async advance(count: number): Promise<void> {
    const [endpoint = ''] = this.endpoints;
    for (let index = 0; index < count; index++) {
      await touchKey(endpoint, 'x', this.access);
    }
  }

  /** The member that leads the Raft group; undefined while none does. */
  async raftLeader(): Promise<EtcdMember | undefined> {
    for (const member of this.members) {
      // A member that is stopped or paused does not answer, and does not lead.
      const asked = readStatus(member.clientEndpoint, this.access);
      if ((await asked.catch(() => undefined))?.isRaftLeader === true) return member;
    }
    return undefined;
  }

  /** Connections that clients hold to all members; undefined where they cannot be counted. */
  async countConnections(): Promise<number | undefined> {
    if (this.members.length === 0) return undefined;
    let total = 0;
    for (const { pid, clientEndpoint } of this.members) {
      if (pid === undefined) continue;
      const count = await countConnections(pid, Number(new URL(clientEndpoint).port));
      if (count === undefined) return undefined;
      total += count;
    }
    return total;
  }

  /** Ends all members and removes their data. An external etcd is left untouched. */
  [Symbol.asyncDispose](): Promise<void> {
    return (this.#ending ??= this.#end());
  }
}

/** Asks all endpoints, and resolves with the first answer. */
async function anyOf<Answer>(
  endpoints: readonly string[],
  question: (endpoint: string) => Promise<Answer>,
): Promise<Answer> {
  return Promise.any(endpoints.map(question)).catch((error: unknown) => {
    throw error instanceof AggregateError ? error.errors[0] : error;
  });
}
