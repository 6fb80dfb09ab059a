/**
 * The data that a node sends to the page, mostly in the events of `GET /v1/overview`. An event holds the whole state of
 * its part, never a delta, so the next one brings a page up to date after a lost connection.
 */
import type { HistoryEntry } from '@herald/diagnosis/history';

export interface NodeFacts {
  readonly cluster: string;
  readonly nodeId: string;
  readonly version: string;
  /** Whether the page has buttons that break things. */
  readonly lab: boolean;
  /** The node's time of day when the stream began. The browser's clock may be wrong. */
  readonly nowMs: number;
}

export interface Version {
  readonly lineage: number;
  /** Text, because an epoch can exceed JavaScript's numbers. */
  readonly epoch: string;
  readonly sequence: string;
  readonly renewal: number;
}

export interface ElectionFacts {
  readonly election: string;
  readonly status: 'current' | 'expired' | 'vacant';
  readonly version: Version;
  readonly leader?: { readonly id: string; readonly address: string };
  readonly unknownHolder?: true;
  /** How long the leader of this epoch has led, or how long the election has had no leader. */
  readonly sinceMs: number;
  /** False if the node missed the start, so that `sinceMs` is only how long it has known of this state. */
  readonly isSinceKnown?: boolean;
  /** How long the last leader has been silent. Records that others published for it do not count. Absent if unknown. */
  readonly unheardMs?: number;
  readonly ageMs: number;
  readonly validForMs: number;
}

/** For each entry of the last `elections`, how old its record is, and for how long it is still valid. */
export type Leases = readonly (readonly [ageMs: number, validForMs: number])[];

export interface VerdictFacts {
  readonly kind: 'well' | 'warning' | 'problem' | 'unknown';
  readonly headline: string;
  /** Whether every election has a leader that none of the problems concerns. */
  readonly isMinor?: boolean;
  /** The most severe first. */
  readonly findings: readonly Finding[];
  /** What the lab is doing. */
  readonly note?: string | undefined;
  /** When all members last confirmed the newest leader, in milliseconds since 1970. */
  readonly countedAtMs?: number | undefined;
  /** Whether the node is waiting for members to confirm that leader. */
  readonly isCountOpen?: boolean;
}

export interface Finding {
  readonly severity: 'problem' | 'warning' | 'info';
  /** It can contain a user's text. */
  readonly text: string;
  /** The text of a warning or an info includes its remedy. */
  readonly remedy?: string | undefined;
}

export interface ElectionReport {
  readonly election: string;
  /** That of its worst finding. It is `problem` only if that finding concerns its leader. */
  readonly severity?: Finding['severity'] | undefined;
  /** The elector that has confirmed that it leads. */
  readonly leaderId?: string | undefined;
  /** The next to lead comes first. */
  readonly standbys: readonly string[];
  readonly paused: readonly string[];
  /** The leader's program under `herald run` has not passed its health check. */
  readonly awaitsCheck?: boolean | undefined;
  /** The work that the leader waits for before it hands over. */
  readonly waitingFor?: string | undefined;
  readonly job?: JobFacts | undefined;
}

/** Times are in milliseconds since 1970. */
export interface JobFacts {
  readonly nextDueMs?: number | undefined;
  readonly isOverdue: boolean;
  readonly heldBy?: string | undefined;
  readonly last?:
    | {
        readonly begunMs: number;
        readonly electorId: string;
        readonly result: 'running' | 'ok' | 'failed' | 'cut-off';
      }
    | undefined;
}

/** What a member does in one election. `elector` means that nothing more is known. */
export type Role = 'leader' | 'standby' | 'paused' | MemberSummary['role'];

export interface MemberSummary {
  readonly id: string;
  readonly role: 'elector' | 'node';
  readonly zone?: string;
  readonly address: string;
  readonly standing: 'up' | 'suspected' | 'unreachable' | 'left';
  readonly linked: boolean;
}

/** An entry of `timeline`: the last 200 changes that this node has seen, newest last. */
export interface PastEvent {
  /** ISO 8601. */
  readonly at: string;
  readonly kind:
    'leader' | 'vacant' | 'expired' | 'unreachable' | 'back' | 'joined' | 'left' | 'frozen';
  readonly election?: string;
  readonly epoch?: string;
  readonly leaderId?: string;
  /** With `back`, that the members have restarted. With `vacant`, that a foreign candidate holds the election. */
  readonly cause?: string;
  readonly members?: readonly string[];
  /** How many members share this event. `members` names the first of them. */
  readonly count?: number;
  /**
   * With `frozen`, for how long this node was frozen. With `leader`, the time since the former leader's last own
   * record, like `herald_leader_unheard_seconds_total`. That is only an upper bound of the gap, so the page shows the
   * history's.
   */
  readonly unheardMs?: number;
  /** Set if this state began earlier, and `at` is only when the node learnt of it. */
  readonly beganEarlier?: true;
}

/** The answer of `GET /v1/elections/{election}/history`. */
export interface ElectionHistory {
  readonly election: string;
  /** Newest last. */
  readonly leaderships: readonly HistoryEntry[];
  /** Why the list may be out of date or empty. */
  readonly problem?: string;
}

export interface CensusEntry {
  readonly nodeId: string;
  readonly version?: Version;
  readonly hops: number;
  /** How old the change was when it arrived. */
  readonly ageMs: number;
  readonly parent?: string;
  /** It started after the change, or heard of it only by a renewal, so it took no part in the spread. */
  readonly isLate?: boolean;
}

export interface Census {
  readonly election: string;
  readonly newest: Version;
  readonly entries: readonly CensusEntry[];
}

export type LabAction = 'kill' | 'stop' | 'continue' | 'cut-off' | 'heal' | 'step-down' | 'start';

export interface LabTarget {
  readonly id: string;
  readonly role: 'elector' | 'process';
  readonly name: string;
  readonly members?: readonly string[];
  readonly state: 'running' | 'stopped' | 'cut-off' | 'dead';
  /** For each action that is not possible now, why not. */
  readonly refusals: Readonly<Partial<Record<LabAction, string>>>;
}
