/** Reports leaders that are not members. Electors vouch for them because etcd shows them, but callers cannot verify them. */
import { listNames } from '../output.ts';
import type { ClusterState } from './cluster-state.ts';
import type { Problem } from './problem.ts';

export function strangeLeaders({ elections, electors }: ClusterState): readonly Problem[] {
  const members = new Set(electors.map(({ address, electorId }) => `${electorId} at ${address}`));
  const led = new Map<string, string[]>();
  for (const { election, electorAddress, leaderId, status } of elections) {
    // `herald once` and candidates that are not Herald's may lead without being members. They have no elector address.
    if (status !== 'current' || electorAddress === undefined) continue;
    const leader = `${leaderId ?? 'unknown'} at ${electorAddress}`;
    if (!members.has(leader)) led.set(leader, [...(led.get(leader) ?? []), election]);
  }
  return Array.from(led, ([leader, names]) => ({
    problem: `${leader} leads ${listNames(names)}, but is not a member of this cluster`,
    remedy:
      'stop it, or give it the keys of this cluster. If it has them, look for "cannot join" in its log',
  }));
}
