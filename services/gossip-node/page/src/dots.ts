/**
 * The position and appearance of each member's dot. Members that do not know of the change are outside the rings.
 * Fleets that are too large for a dot each are grouped, by zone or by the path of the news.
 */
import type { Census, CensusEntry, MemberSummary } from './contract.ts';
import { holds } from './knowledge.ts';
import type { RingPosition } from './link-path.ts';
import { treePositions, type TreePosition } from './tree.ts';

/** More dots would cover each other. */
const dotsMax = 1_500;

export interface Dot extends RingPosition {
  /** A member, or what the members of a group have in common. */
  readonly id: string;
  readonly count: number;
  readonly parent: Dot | undefined;
  /** Time from the publication of the news until it arrived. Undefined if it did not. */
  readonly arrivalMs: number | undefined;
  /** Whether the member has the change according to its last answer. */
  readonly isAware: boolean;
  readonly zone: string;
  readonly standing: MemberSummary['standing'];
  readonly role: MemberSummary['role'] | 'group';
  readonly hops?: number;
  readonly isLate?: boolean;
}

/**
 * @param earlier Earlier answers about the same change, from members that no longer answer. These
 *   members keep their positions.
 */
export function dotsOf(
  census: Census | undefined,
  members: readonly MemberSummary[],
  leaderId: string | undefined,
  earlier: readonly CensusEntry[] = [],
): readonly Dot[] {
  const facts = new Map(members.map((member) => [member.id, member]));
  const holders = census?.entries.filter((entry) => holds(entry, census.newest)) ?? [];
  const aware = new Set(holders.map(({ nodeId }) => nodeId));
  const silent = earlier.filter(({ nodeId }) => !aware.has(nodeId));
  const positions = treePositions([...holders, ...silent], leaderId);
  const known = new Set(positions.map(({ entry }) => entry.nodeId));
  const others = members.filter(({ id, standing }) => !known.has(id) && standing !== 'left');
  if (positions.length > dotsMax) return foldedDots(positions, others.length, facts);
  const dots = new Map<TreePosition, Dot>();
  for (const position of positions) {
    const { entry, parent, ring, angle } = position;
    dots.set(position, {
      id: entry.nodeId,
      count: 1,
      ring,
      angle,
      arrivalMs: entry.ageMs,
      hops: entry.hops,
      isLate: entry.isLate === true,
      parent: parent && dots.get(parent),
      isAware: aware.has(entry.nodeId),
      ...appearanceOf(facts.get(entry.nodeId)),
    });
  }
  const isAsked = census !== undefined;
  const outside = Math.max(1, ...positions.map(({ ring }) => ring)) + 1;
  return [
    ...dots.values(),
    ...others.slice(0, dotsMax).map((member, index): Dot => ({
      id: member.id,
      count: 1,
      parent: undefined,
      ring: outside,
      // Until the members have been asked, none of them is shown as missing the change.
      arrivalMs: isAsked ? undefined : 0,
      isAware: !isAsked,
      angle: (2 * Math.PI * index) / Math.min(others.length, dotsMax),
      ...appearanceOf(member),
    })),
  ];
}

function appearanceOf(member: MemberSummary | undefined): Pick<Dot, 'zone' | 'standing' | 'role'> {
  const { zone = '', standing = 'up', role = 'node' } = member ?? {};
  return { zone, standing, role };
}

function foldedDots(
  positions: readonly TreePosition[],
  unaware: number,
  facts: ReadonlyMap<string, MemberSummary>,
): readonly Dot[] {
  const [middle, ...others] = positions;
  if (middle === undefined) return [];
  const zoneOf = ({ nodeId }: CensusEntry): string => facts.get(nodeId)?.zone ?? '';
  const hasZones = new Set(others.map(({ entry }) => zoneOf(entry))).size > 1;
  const paths = new Map<TreePosition, string>();
  const groups = Map.groupBy(others, (position) => {
    // Parents come first in the list, so the path of this member's parent is already known.
    const path = (position.parent && paths.get(position.parent)) ?? `by ${position.entry.nodeId}`;
    paths.set(position, path);
    const zone = zoneOf(position.entry);
    return !hasZones ? path : zone === '' ? 'no zone' : `zone ${zone}`;
  });
  const { entry } = middle;
  const leader: Dot = {
    id: entry.nodeId,
    count: 1,
    parent: undefined,
    ring: 0,
    angle: 0,
    isAware: true,
    arrivalMs: entry.ageMs,
    ...appearanceOf(facts.get(entry.nodeId)),
  };
  const size = groups.size + Math.sign(unaware);
  const shared = { ring: 1, standing: 'up', role: 'group' } as const;
  const folded = [...groups].map(([id, group], index): Dot => ({
    id,
    count: group.length,
    parent: leader,
    isAware: true,
    ...shared,
    angle: (2 * Math.PI * index) / size,
    arrivalMs: Math.max(...group.map((each) => each.entry.ageMs)),
    zone: hasZones && group[0] !== undefined ? zoneOf(group[0].entry) : '',
  }));
  const rest: Dot = {
    id: 'not reached',
    count: unaware,
    parent: undefined,
    ...shared,
    angle: (2 * Math.PI * groups.size) / size,
    zone: '',
    arrivalMs: undefined,
    isAware: false,
  };
  return [leader, ...folded, ...(unaware > 0 ? [rest] : [])];
}
