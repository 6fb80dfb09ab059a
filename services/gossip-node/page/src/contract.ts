/**
 * The data that a node sends to the page, mostly in the events of `GET /v1/overview`. An event holds the whole state of
 * its part, never a delta, so the next one brings a page up to date after a lost connection.
 */

export interface NodeFacts {
  readonly cluster: string;
  readonly nodeId: string;
  readonly version: string;
  /** Whether the page has buttons that break things. */
  readonly lab: boolean;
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
  /** The time since the last leader's last own record. Absent if the node has seen none. */
  readonly unheardMs?: number;
  readonly ageMs: number;
  readonly validForMs: number;
  /**
   * Present while the leader waits for its work to end before it hands over. The node asks the
   * leader for this state every 10 s.
   */
  readonly handOver?: { readonly step: 'finishing' | 'stopping'; readonly waitingFor: string };
  /** Present while the leader's program under `herald run` has not passed its health check. */
  readonly awaitsCheck?: true;
}

/** The last answer of an elector. The node asks the leaders and up to 8 other electors. */
export interface ElectorFacts {
  readonly id: string;
  readonly elections: readonly {
    readonly election: string;
    /** `waiting` means on standby. */
    readonly state: 'joining' | 'waiting' | 'leading' | 'paused' | 'refusing' | 'stopped';
    /** The elector's trouble in this election. Empty if it has none. */
    readonly trouble: string;
  }[];
}

/** A present condition of the node, or of the electors that it asks. Members with the same one share an entry. */
export interface ConditionFacts {
  readonly code: string;
  readonly severity: 'problem' | 'warning' | 'info';
  readonly members: readonly string[];
  /** Empty if it concerns whole members. */
  readonly elections: readonly string[];
  /** It can contain a user's text. */
  readonly text: string;
  readonly remedy: string;
  /** How many other texts of this code the entry stands for. */
  readonly otherTexts: number;
}

export interface JobFacts {
  readonly election: string;
  /** In milliseconds since 1970. In the past if the job is overdue. */
  readonly nextDueMs?: number;
  /** The operator who put the job on hold. Absent unless the job is on hold. */
  readonly heldBy?: string;
  readonly last?: {
    readonly dueMs: number;
    readonly electorId: string;
    readonly result: 'running' | 'ok' | 'failed' | 'cut-off';
  };
}

export interface MemberSummary {
  readonly id: string;
  readonly role: 'elector' | 'node';
  readonly zone?: string;
  readonly address: string;
  readonly standing: 'up' | 'suspected' | 'unreachable' | 'left';
  /** Whether this node has a link to the member. */
  readonly linked: boolean;
}

/** An entry of `timeline`: the last 200 changes that this node has seen, newest last. */
export interface PastEvent {
  /** ISO 8601. */
  readonly at: string;
  readonly kind: 'leader' | 'vacant' | 'expired' | 'unreachable' | 'back' | 'joined' | 'left';
  readonly election?: string;
  readonly epoch?: string;
  readonly leaderId?: string;
  readonly cause?: string;
  readonly members?: readonly string[];
  /** How many members share this event. `members` names the first of them. */
  readonly count?: number;
  /** Counts from the end of the former leader's lease, like `herald_leader_missing_seconds_total`. */
  readonly withoutLeaderMs?: number;
  /**
   * Counts from the former leader's last own record, like `herald_leader_unheard_seconds_total`. After a lost machine
   * it exceeds the true outage by up to one renewal interval.
   */
  readonly unheardMs?: number;
  /**
   * Set if the former leader retracted its record, or was succeeded, before it fell silent, as in a hand-over.
   * `unheardMs` can then include the ordinary time between two renewals, which is no outage.
   */
  readonly endedInTime?: true;
  /** Set if this state began earlier, and `at` is only when the node learnt of it. */
  readonly beganEarlier?: true;
  /**
   * Set if this leadership was under way before the node heard of it again. The times above then show how long the node
   * had no news, and no outage.
   */
  readonly wasMissed?: true;
}

/** The answer of `GET /v1/elections/{election}/history`. */
export interface ElectionHistory {
  readonly election: string;
  /** Newest last. */
  readonly leaderships: readonly HistoryEntry[];
  /** Why the list may be out of date or empty. */
  readonly problem?: string;
}

/** Times are in milliseconds since 1970. An absent fact is unknown. */
export interface HistoryEntry {
  readonly lineage: number;
  readonly epoch: string;
  readonly leaderId?: string;
  readonly beganMs?: number;
  /** Absent while the leader's key is in etcd. */
  readonly end?: LeadershipEnd;
}

export interface LeadershipEnd {
  /** The cause. It can contain a user's text. */
  readonly summary: string;
  /** The leadership ended between these two times. */
  readonly earliestMs?: number;
  readonly latestMs: number;
  /** For how long nobody led afterwards. */
  readonly gap?: { readonly minMs: number; readonly maxMs: number };
}

export interface CensusEntry {
  readonly nodeId: string;
  readonly version?: Version;
  readonly hops: number;
  /** How old the change was when it arrived. */
  readonly ageMs: number;
  readonly parent?: string;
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
  readonly actions: readonly LabAction[];
}
