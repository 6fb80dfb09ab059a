/** An etcd that answers: one of our own, one in a container, or somebody else's. */
import { countConnections } from '../program/processes.ts';
import { readKeys, readStatus, touchKey } from './ask-etcd.ts';
import type { EtcdCredentials, EtcdKey } from './ask-etcd.ts';
import type { EtcdMember } from './etcd-member.ts';
import type { EtcdSource } from './find-etcd.ts';

export interface EtcdParts {
  readonly source: EtcdSource;
  readonly endpoints: readonly string[];
  readonly version: string;
  readonly members?: readonly EtcdMember[];
  /** Leaves nothing behind. */
  readonly end?: () => Promise<void>;
}

export class EtcdCluster implements AsyncDisposable {
  readonly source: EtcdSource;
  /** URLs for clients, one for each member. */
  readonly endpoints: readonly string[];
  readonly version: string;
  /** Those that can be stopped and started: none in a container, and none of somebody else's etcd. */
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

  /** As whom it is asked. */
  protected get access(): EtcdCredentials {
    return {};
  }

  /** All keys that begin so, in the order of their creation. */
  keys(prefix: string): Promise<readonly EtcdKey[]> {
    return anyOf(this.endpoints, (endpoint) => readKeys(endpoint, prefix, this.access));
  }

  /** Raises its revision by `count`, with writes to a key of no election. */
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

  /** Ends all members and removes their data. Somebody else's etcd stays as it is. */
  [Symbol.asyncDispose](): Promise<void> {
    return (this.#ending ??= this.#end());
  }
}

/** The first answer; one member that answers is enough. */
export async function anyOf<Answer>(
  endpoints: readonly string[],
  question: (endpoint: string) => Promise<Answer>,
): Promise<Answer> {
  return Promise.any(endpoints.map(question)).catch((error: unknown) => {
    throw error instanceof AggregateError ? error.errors[0] : error;
  });
}
