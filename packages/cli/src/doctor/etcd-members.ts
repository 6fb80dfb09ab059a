/**
 * Checks that `--etcd` names every member of etcd. Electors use only the named members, so they
 * lose etcd if those members are replaced.
 */
import { isLoopback } from '@herald/core';
import type { EtcdMember } from '@herald/elector/inspect-etcd';
import { finding, skipped, type Finding } from './finding.ts';

export interface EtcdMemberView {
  readonly memberId: string;
  readonly members: readonly EtcdMember[];
}

/** @param views The answer from each URL that answered. */
export function checkMembersNamed(
  urls: readonly string[],
  views: ReadonlyMap<string, EtcdMemberView>,
): Finding[] {
  const members = new Map(
    [...views.values()].flatMap((view) => view.members).map((member) => [member.ID, member]),
  );
  // A member may be reachable at URLs that it does not advertise. So a member also counts as named
  // if one of the given URLs answered with its id.
  const reached = new Set([...views.values()].map(({ memberId }) => memberId));
  const missing = [...members.values()].filter(
    (member) =>
      canServe(member) && !reached.has(member.ID) && !urls.some((url) => advertises(member, url)),
  );
  if (missing.length === 0) return [];
  const names = missing.map(({ clientURLs = [], name }) => `${name} (${clientURLs.join(', ')})`);
  const found = `--etcd leaves out ${missing.length === 1 ? 'member' : 'members'} ${names.join(', ')}`;
  const [balancer] =
    [...views].find(
      ([url, { memberId }]) =>
        !isLoopback(new URL(url).host) && !advertises(members.get(memberId), url),
    ) ?? [];
  if (balancer !== undefined)
    return [skipped('etcd', `${found}, unless ${balancer} is a load balancer`)];
  const remedy =
    'give the electors and this command one --etcd for each member. Electors use only the members that you name, ' +
    'so nobody leads if those are down. This does not apply to a load balancer';
  return [finding('etcd', urls.join(', '), found, remedy)];
}

function canServe({ clientURLs = [], isLearner = false }: EtcdMember): boolean {
  return clientURLs.length > 0 && !isLearner;
}

function advertises(member: EtcdMember | undefined, url: string): boolean {
  const { origin } = new URL(url);
  return (member?.clientURLs ?? []).some((each) => URL.parse(each)?.origin === origin);
}
