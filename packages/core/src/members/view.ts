/** A member as the API shows it: its own state, and whether this member considers it reachable. */
import type { ElectionName, NodeId } from '../ids.ts';
import type { Version } from '../version.ts';
import type { MemberRecord } from './state.ts';

/** Unreachable: it was suspected and did not refute in time, or it left. */
export type Reachability = 'reachable' | 'unreachable';

export interface MemberView extends MemberRecord {
  readonly reachability: Reachability;
  /** Since when it is unreachable or gone, by this member's clock in milliseconds; undefined while it is reachable. */
  readonly unreachableSinceMs: number | undefined;
  /** This member holds a link to it now. */
  readonly linked: boolean;
  readonly self: boolean;
}

/** The number of members of each kind. This member counts as live. */
export interface MemberCounts {
  readonly live: number;
  readonly unreachable: number;
  readonly left: number;
}

/** One member's answer to a census. */
export interface CensusEntry {
  readonly nodeId: NodeId;
  /** The newest change that it holds; undefined when it knows nothing of the election. */
  readonly version: Version | undefined;
  /**
   * The links that the change crossed to reach this member. `ageMs` is its age on arrival, and
   * `parent` is the member that sent it, unless it was published here.
   */
  readonly hops: number;
  readonly ageMs: number;
  readonly parent: NodeId | undefined;
}

/** How many members have applied a change, counted along the tree. */
export interface Census {
  readonly election: ElectionName;
  /**
   * The change that was counted, which is the newest that the asking member held; undefined if it
   * held none.
   */
  readonly version: Version | undefined;
  /** Members that answered. `applied` counts those of them that hold the change or a newer one. */
  readonly counted: number;
  readonly applied: number;
  /** Members that lack the change, at most `limits.censusBehindMax`. */
  readonly behind: readonly CensusEntry[];
  /** All that answered, when details were asked for; otherwise empty. */
  readonly entries: readonly CensusEntry[];
}
