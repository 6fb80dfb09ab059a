/**
 * The path of the news as a picture: the leader is in the centre, the others are on rings by their hops. Answers may
 * not form a tree, so every member appears once, and members with an unknown parent are connected to the centre
 * without a line.
 */
import { hierarchy, tree } from 'd3-hierarchy';
import type { CensusEntry } from './contract.ts';
import type { RingPosition } from './link-path.ts';

/**
 * The most rings that are drawn. No real update takes more hops than this, and the limit keeps one
 * member's false answer from shrinking the picture.
 */
const ringsMax = 16;

export interface TreePosition extends RingPosition {
  readonly entry: CensusEntry;
  /** The member that passed the news on. Undefined in the centre, and if it is unknown. */
  readonly parent: TreePosition | undefined;
}

interface Branch {
  readonly entry: CensusEntry;
  readonly isBrought: boolean;
  readonly ring: number;
  readonly children: Branch[];
}

export function treePositions(
  entries: readonly CensusEntry[],
  leaderId?: string,
): readonly TreePosition[] {
  const root = branchesOf(entries, leaderId);
  if (root === undefined) return [];
  const laidOut = tree<Branch>()
    .size([2 * Math.PI, 1])
    .separation((a, b) => (a.parent === b.parent ? 1 : 2) / Math.max(1, a.depth))(hierarchy(root));
  const positions = new Map<Branch, TreePosition>();
  laidOut.eachBefore(({ data, parent, x }) => {
    const { entry, ring, isBrought } = data;
    const broughtBy = isBrought && parent !== null ? positions.get(parent.data) : undefined;
    positions.set(data, { entry, ring, parent: broughtBy, angle: x });
  });
  return [...positions.values()];
}

function branchesOf(entries: readonly CensusEntry[], leaderId?: string): Branch | undefined {
  const byHops = [...entries].sort((a, b) => a.hops - b.hops || a.ageMs - b.ageMs);
  const first = byHops.find(({ nodeId }) => nodeId === leaderId) ?? byHops[0];
  if (first === undefined) return undefined;
  const broughtBy = Map.groupBy(byHops, ({ parent }) => parent);
  const placed = new Set([first.nodeId]);
  const root: Branch = { entry: first, isBrought: false, ring: 0, children: [] };
  const attach = (parent: Branch, entry: CensusEntry, isBrought: boolean): Branch[] => {
    if (placed.has(entry.nodeId)) return [];
    placed.add(entry.nodeId);
    const ring = Math.min(ringsMax, Math.max(parent.ring + 1, entry.hops));
    const child: Branch = { entry, isBrought, ring, children: [] };
    parent.children.push(child);
    return [child];
  };
  const grow = (open: Branch[]): void => {
    for (let next = open.pop(); next !== undefined; next = open.pop()) {
      const brought = broughtBy.get(next.entry.nodeId) ?? [];
      for (const entry of brought) open.push(...attach(next, entry, true));
    }
  };
  grow([root]);
  for (const entry of byHops) grow(attach(root, entry, false));
  return root;
}
