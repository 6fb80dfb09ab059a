/**
 * What the page can tell from the answers of electors: who is on standby, and why nobody leads.
 *
 * Rule P9.8: While an election has no leader, the web UI shows that first, with the causes that the node knows.
 */
import type { ElectionFacts, ElectorFacts, MemberSummary } from './contract.ts';
import { listed } from './texts.ts';

/** The most causes that are shown. More would push everything else off the screen. */
const causesMax = 4;

const roleByState = { waiting: 'standby', paused: 'paused' } as const;

/** What a member does in one election. `elector` means that nothing more is known. */
export type Role = 'leader' | 'standby' | 'paused' | MemberSummary['role'];

/** The roles of the leader and of the electors that have answered, by id. */
export function rolesOf(
  facts: ElectionFacts | undefined,
  electors: readonly ElectorFacts[],
): ReadonlyMap<string, Role> {
  const roles = new Map<string, Role>();
  for (const { id, elections } of electors) {
    const { state, trouble } = elections.find(({ election }) => election === facts?.election) ?? {};
    // A standby with trouble may be unable to take over.
    if (state === 'paused' || (state === 'waiting' && trouble === ''))
      roles.set(id, roleByState[state]);
  }
  if (facts?.status === 'current' && facts.leader) roles.set(facts.leader.id, 'leader');
  return roles;
}

export interface Outage {
  readonly headline: string;
  /** Why nobody leads. Empty while no cause is known. */
  readonly causes: readonly string[];
}

/** Undefined if every election has a leader. */
export function outageOf(
  elections: readonly ElectionFacts[],
  electors: readonly ElectorFacts[],
  members: readonly MemberSummary[],
): Outage | undefined {
  const names = elections
    .filter(({ status }) => status !== 'current')
    .map(({ election }) => election);
  if (names.length === 0 && elections.length > 0) return undefined;
  return {
    headline: names.length === 0 ? 'This node knows no leader' : `Nobody leads ${listed(names)}`,
    causes: [...reportedCauses(new Set(names), electors), ...missingElectors(members)],
  };
}

/** Electors with the same trouble share a line. @param names If empty, all elections count. */
function reportedCauses(names: ReadonlySet<string>, electors: readonly ElectorFacts[]): string[] {
  const idsByCause = new Map<string, Set<string>>();
  for (const { id, elections } of electors) {
    for (const { election, state, trouble } of elections) {
      const cause = state === 'paused' ? 'paused by an operator' : trouble;
      if (cause === '' || (names.size > 0 && !names.has(election))) continue;
      idsByCause.set(cause, (idsByCause.get(cause) ?? new Set<string>()).add(id));
    }
  }
  return [...idsByCause].slice(0, causesMax).map(([cause, ids]) => `${listed([...ids])}: ${cause}`);
}

function missingElectors(members: readonly MemberSummary[]): string[] {
  const electors = members.filter(
    ({ role, standing }) => role === 'elector' && standing !== 'left',
  );
  if (electors.length === 0) return ['This node knows no running elector.'];
  const lost = electors.filter(({ standing }) => standing === 'unreachable').map(({ id }) => id);
  return lost.length === 0 ? [] : [`${listed(lost)}: unreachable`];
}
