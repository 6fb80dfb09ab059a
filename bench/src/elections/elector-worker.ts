/**
 * A process with electors: either one that campaigns in many elections, like a service with many
 * shards, or many small ones.
 */
import type { Elector } from '@herald/elector';
import { serveWorker } from '@herald/testbed';
import { loadHerald } from '../packed.ts';

const { createElector } = await loadHerald();

export interface ElectorPlan {
  readonly id: string;
  readonly etcd: string;
  readonly seeds: readonly string[];
  /** Its key folder; undefined for plain text. */
  readonly keys: string | undefined;
  readonly elections: readonly string[];
  readonly ttlSeconds: number;
  readonly lastWill: boolean;
}

const electors: Elector[] = [];
let vouchedCount = 0;

const functions = {
  /** Resolves with the elector's address once it has joined. */
  start: async ({ elections, keys, seeds, ...plan }: ElectorPlan): Promise<string> => {
    const elector = await createElector({
      ...plan,
      ...(keys === undefined ? { insecure: true } : { keys }),
      join: seeds,
      handleSignals: false,
      listen: '127.0.0.1:0',
      elections: Object.fromEntries(elections.map((name) => [name, '127.0.0.1:9'])),
    });
    electors.push(elector);
    elector.member.observers.add({
      applied: ({ sealed: { record } }) => {
        if (record.kind !== 'leader' || record.issuer !== elector.id) return;
        if (record.leader.id !== elector.id) vouchedCount++;
      },
    });
    return elector.address;
  },
  /** How many elections they lead. */
  leading: (): number =>
    electors.flatMap(({ elections }) => elections).filter((each) => each.isLeader()).length,
  /** How many records they have published on behalf of another leader. */
  vouched: (): number => vouchedCount,
};

export type ElectorWorker = typeof functions;

serveWorker(functions);
