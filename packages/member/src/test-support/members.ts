/** Shared test helpers that start members on loopback and build leader records. */
import {
  parseClusterName,
  parseElectionName,
  parseNodeId,
  splitAddress,
  type EngineTuning,
  type LeaderRecord,
} from '@herald/core';
import { createMember, type MemberOptions } from '../create-member.ts';
import type { Member } from '../member.ts';

export const testCluster = parseClusterName('member-tests');
export const testElection = parseElectionName('payments');

/** Shorter protocol intervals, to speed up tests. */
export const quickTuning: Partial<EngineTuning> = {
  roundMs: 100,
  redialMsMax: 200,
  isolationMs: 200,
};

export function startMember(name: string, options: Partial<MemberOptions> = {}): Promise<Member> {
  return createMember({
    cluster: testCluster,
    nodeId: parseNodeId(name),
    role: 'node',
    listen: { host: '127.0.0.1', port: 0 },
    seeds: [],
    tuning: quickTuning,
    ...options,
  });
}

export function listenPortOf({ address }: Member): number {
  return splitAddress(address).port;
}

export function leaderRecord(
  epoch: number,
  options: {
    readonly renewal?: number;
    readonly validityMs?: number;
    readonly issuer?: string;
    readonly metadata?: Readonly<Record<string, string>>;
  } = {},
): LeaderRecord {
  return {
    kind: 'leader',
    election: testElection,
    version: {
      lineage: 0,
      epoch: BigInt(epoch),
      sequence: BigInt(epoch),
      renewal: options.renewal ?? 0,
    },
    issuer: parseNodeId(options.issuer ?? 'elector-a'),
    validityMs: options.validityMs ?? 60_000,
    leader: {
      id: parseNodeId(`service-${epoch}`),
      address: '127.0.0.1:80',
      metadata: options.metadata ?? {},
    },
  };
}
