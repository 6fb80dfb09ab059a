/**
 * Finds given addresses whose members are not connected to the group that `herald status` shows.
 * Electors find each other only within an election, so two services without `--join` form two
 * groups. That is only a note, because independent services are no fault.
 */
import { setMaxListeners } from 'node:events';
import type { Client } from '@herald/client';
import type { Address } from '@herald/core';
import { visibleText } from '@herald/program';
import { timeLimit } from '@herald/program/clock';
import type { MemberInfo, MemberList } from '@herald/wire';
import type { Connection } from '../ask/asking.ts';
import { standingOf } from '../ask/members.ts';
import { mapped, seedsOf } from '../ask/reach.ts';
import { listNames } from '../output.ts';

/** A silent address must not delay the command by more than a second, closing included. */
const searchMsMax = 900;
/** The sample also has up to 16 electors, whatever the size of the fleet. */
const sample = { sampleSize: 16 };

export interface OtherGroup {
  /** As it was given to the command. */
  readonly address: string;
  readonly cluster: string;
  /** The elections of those of its electors that answered in time. */
  readonly elections: readonly string[];
}

interface Search {
  readonly client: Client;
  readonly connection: Connection;
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

/** Never rejects, because an address that is silent or refuses the command adds nothing. */
export async function askOtherGroups(shown: MemberList, search: Search): Promise<OtherGroup[]> {
  const { client, connection, signal, timeoutMs } = search;
  const seeds = seedsOf(client);
  if (seeds.length < 2) return [];
  using limit = timeLimit(Math.min(timeoutMs, searchMsMax), signal);
  setMaxListeners(0, limit.signal);
  const answers = await Promise.allSettled(
    seeds.toSorted().map(async (address) => {
      const list = await connection.transport.members(address, limit, sample);
      if (isSameGroup(shown, list)) return [];
      const elections = await electionsOf(list, address, connection, limit.signal);
      return [{ address, cluster: list.cluster, elections }];
    }),
  );
  return answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
}

/**
 * Compares members, and not the dialled address, which may be an alias or a balancer. One common
 * member is enough, because a list can lack a member that has just joined, or have no room for it.
 * An id alone is not, because separate groups may use the same ids.
 */
export function isSameGroup(shown: MemberList, other: MemberList): boolean {
  const keyOf = ({ contact }: MemberInfo): string => `${contact.nodeId} ${contact.address}`;
  const listed = new Set(shown.members.map(keyOf));
  return (
    shown.cluster === other.cluster &&
    other.members.some((member) => isPresent(member) && listed.has(keyOf(member)))
  );
}

const isPresent = (member: MemberInfo): boolean => member.self || standingOf(member) === 'live';

async function electionsOf(
  { members }: MemberList,
  given: Address,
  connection: Connection,
  signal: AbortSignal,
): Promise<string[]> {
  const answers = await Promise.allSettled(
    members
      .filter((member) => member.contact.role === 'elector' && isPresent(member))
      .map(async ({ contact, self }) => {
        const address = self ? given : mapped(contact.address, connection);
        const { elections, electorId } = await connection.transport.status(
          address,
          { election: undefined },
          { signal },
        );
        return electorId === contact.nodeId ? elections.map(({ election }) => election) : [];
      }),
  );
  const names = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
  return [...new Set(names)].sort();
}

/** Addresses that report the same share one note. */
export function otherGroupNotes(state: {
  readonly cluster: string;
  readonly otherGroups?: readonly OtherGroup[];
}): readonly string[] {
  const alike = new Map<string, string[]>();
  for (const { address, cluster, elections } of state.otherGroups ?? []) {
    const running = elections.length === 0 ? '' : `, with ${listNames(elections)},`;
    const text =
      cluster === state.cluster
        ? `another group of members${running} is not shown here; to connect the groups, ` +
          'start its members with a --join that names a member of this one'
        : `another cluster, ${cluster}${running || ','} is not shown here`;
    alike.set(text, [...(alike.get(text) ?? []), address]);
  }
  return Array.from(alike, ([text, addresses]) => visibleText(`${listNames(addresses)}: ${text}`));
}
