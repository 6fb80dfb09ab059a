/** The lists of members that a member answers with. */
import type { ClusterName, MemberView } from '@herald/core';
import type { Engine } from '@herald/core/engine';
import type { ListMembersRequest, MemberStanding, MemberInfo, MemberList } from '@herald/wire';

/** Members in one page, whatever its reader asks for: usually some 50 kB, and at most 300 kB. */
export const membersPerPageMax = 500;

/** Members that left are listed for this time. */
const leftShownMs = 3_600_000;

/** This member and all others that it knows. */
export function listMembers(cluster: ClusterName, engine: Engine, nowMs: number): MemberList {
  const links = new Map(engine.links().map((link) => [link.peer.nodeId, link]));
  const members = engine.members().flatMap((view): MemberInfo[] => {
    const { linked, self, state } = view;
    const { contact, status } = state;
    const facts = standingOf(view, nowMs);
    if (status === 'left' && facts.unreachableForMs > leftShownMs) return [];
    const { eager: inTree = false, roundTripMs = 0 } = links.get(contact.nodeId) ?? {};
    return [{ contact, linked, self, roundTripMs, inTree, facts }];
  });
  return { cluster, members };
}

/**
 * One page of a list, ordered by node id. The token is the last id of the previous page, so no member is listed twice
 * if others join or leave between two pages.
 */
export function pageOf(
  { cluster, members }: MemberList,
  { pageSize = membersPerPageMax, pageToken = '' }: ListMembersRequest,
): MemberList {
  const rest = members
    .filter(({ contact }) => contact.nodeId > pageToken)
    .sort((a, b) => (a.contact.nodeId < b.contact.nodeId ? -1 : 1));
  const page = rest.slice(0, Math.min(pageSize, membersPerPageMax));
  const last = page.at(-1);
  if (last === undefined || page.length === rest.length) return { cluster, members: page };
  return { cluster, members: page, nextPageToken: last.contact.nodeId };
}

function standingOf(view: MemberView, nowMs: number): MemberStanding {
  const { reachability, state, suspected, unreachableSinceMs = nowMs } = view;
  const unreachableForMs = Math.max(0, nowMs - unreachableSinceMs);
  return { status: state.status, reachability, suspected, unreachableForMs, ...state.facts };
}
