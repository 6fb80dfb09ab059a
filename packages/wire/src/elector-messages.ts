/** What clients, leaders' servers and operators ask an elector, and its answers (`elector.proto`). */
import { limits } from '@herald/core';
import { wireBounds } from './bounds.ts';
import {
  asIs,
  bool,
  choice,
  counter,
  detail,
  electionName,
  line,
  cappedNumber,
  nodeId,
  revision,
  uint32,
} from './fields.ts';
import { leaderAnswer } from './node-messages.ts';
import { version } from './record-messages.ts';
import { converted, listOf, message, named, optional, sparse } from './schema.ts';
import type { ValueOf } from './schema.ts';

export const confirmRequest = message({
  election: electionName,
  /** The version the caller believes in; `undefined`: any. */
  version: optional(version),
});
export type ConfirmRequest = ValueOf<typeof confirmRequest>;

export const confirmResponse = message({
  /** This elector leads, and its version is not older than the caller's. */
  leading: bool,
  /** How long its own deadline allows it to lead without another renewal, in milliseconds. */
  leadingForMs: cappedNumber(limits.validityMsMax),
  /** The best record known here: its own while leading, else where to go. */
  best: leaderAnswer,
  /** When nobody is known to lead: ask again after this many milliseconds. */
  retryAfterMs: cappedNumber(limits.validityMsMax, Math.ceil),
  electorId: nodeId,
});
export type ConfirmResponse = ValueOf<typeof confirmResponse>;

export const statusRequest = message({
  /** `undefined`: all elections of this elector. */
  election: optional(electionName, ''),
});
export type StatusRequest = ValueOf<typeof statusRequest>;

const optionalTime = converted<number | undefined, number>(
  counter,
  (ms) => ms ?? 0,
  (ms) => (ms === 0 ? undefined : ms),
);

export const jobRequest = message({ election: electionName });
export type JobRequest = ValueOf<typeof jobRequest>;

export const jobOrderRequest = message({
  election: electionName,
  order: choice(['run', 'hold', 'release']),
});
export type JobOrderRequest = ValueOf<typeof jobOrderRequest>;

const jobOrder = message({
  /** The operator. */
  by: line(limits.nameBytesMax),
  /** In milliseconds since 1970. */
  atMs: counter,
});

const jobRun = sparse(
  message({
    /** When it was due. Times are in milliseconds since 1970. */
    dueMs: counter,
    /** 1, and more where a run that was cut off was begun again. */
    attempt: uint32,
    /** Who ran it. */
    electorId: nodeId,
    /** By the clock of its machine. */
    begunMs: counter,
    /** `undefined` while it goes on, and when nobody knows. */
    endedMs: optionalTime,
    /** `cut-off`: its elector died, or ceased to lead. */
    result: choice(['running', 'ok', 'failed', 'cut-off']),
    /** For people, e.g. why it failed; may be empty. */
    detail,
    /** The operator, if it is a manual run. */
    orderedBy: optional(line(limits.nameBytesMax), ''),
  }),
);
export type JobRun = ValueOf<typeof jobRun>;

export const job = sparse(
  message({
    /** Five fields, as in a crontab; empty: nobody has run a job in this election. */
    schedule: line(limits.detailBytesMax),
    timezone: line(limits.nameBytesMax),
    /** The first due time that was not begun yet, in milliseconds since 1970; `undefined`: none is known, or the job is held. */
    nextDueMs: optionalTime,
    /** The newest last. */
    runs: listOf(jobRun, limits.jobRunsMax),
    /** Present while the job is held. */
    hold: optional(jobOrder),
    /** Present while a manual run is ordered and has not begun. */
    orderedRun: optional(jobOrder),
  }),
);
export type JobInfo = ValueOf<typeof job>;

const listedJob = message({
  election: electionName,
  /** Holds its last run at most. */
  job,
  /** Why its record cannot be read, for people; empty when it can. */
  trouble: detail,
});
export type ListedJob = ValueOf<typeof listedJob>;

export const listJobsRequest = message({});
export type ListJobsRequest = Record<string, never>;

export const jobList = message({ jobs: listOf(listedJob, wireBounds.jobsMax) });
export type JobList = ValueOf<typeof jobList>;

const handOver = message({
  /**
   * - `finishing`: a run of its job finishes, and it leads as usual.
   * - `stopping`: nothing new begins, and work in progress ends.
   */
  step: choice(['finishing', 'stopping']),
  /** For people, such as "3 guarded calls". */
  waitingFor: detail,
  /** Until the limit of this step, in milliseconds. */
  leftMs: cappedNumber(Number.MAX_SAFE_INTEGER),
});
export type HandOver = ValueOf<typeof handOver>;

const electionStatus = sparse(
  message({
    election: electionName,
    /**
     * - `joining`: not connected to etcd, or not yet a candidate.
     * - `waiting`: on standby behind another candidate.
     * - `paused`: kept out of all its elections by an operator.
     * - `refusing`: etcd's history was lost, and an operator has to raise the lineage.
     */
    state: choice(['joining', 'waiting', 'leading', 'paused', 'refusing', 'stopped']),
    /** Create revision of this candidate's key; 0 when it has none. */
    epoch: revision,
    /** In milliseconds; 0 unless leading. */
    leadingForMs: cappedNumber(limits.validityMsMax),
    best: leaderAnswer,
    /** The last trouble with etcd, for people; empty when there is none. */
    trouble: detail,
    /** For how long it has led, in milliseconds; 0 unless leading. */
    ledForMs: cappedNumber(Number.MAX_SAFE_INTEGER),
    /** Its place among the candidates: 1 leads, 2 is next; 0 when it has none. */
    place: uint32,
    /** `undefined` when this elector has no schedule for it. Holds its last run at most. */
    job: optional(job),
    /** All candidates, the leader and this one included; `undefined`: an elector of an earlier build does not say. */
    candidates: optional(uint32, 0),
    /** All that is checked of the service is that its port is open, which it also is where the service hangs. */
    checksPortOnly: asIs<boolean | undefined>(),
    /** Present while the leader waits for its work before it hands over. `state` is still `leading`. */
    handOver: optional(handOver),
  }),
);
export type ElectionStatus = ValueOf<typeof electionStatus>;

export const statusResponse = message({
  electorId: nodeId,
  elections: listOf(electionStatus, limits.electionsMax),
});
export type StatusResponse = ValueOf<typeof statusResponse>;

export const stepDownRequest = sparse(
  message({
    election: electionName,
    /** For people and logs; may be empty. */
    reason: detail,
    /** The elector that shall lead next; `undefined`: the first standby. */
    to: optional(nodeId, ''),
  }),
);
export type StepDownRequest = ValueOf<typeof stepDownRequest>;

export const stepDownResponse = sparse(
  message({
    /** False when this elector did not lead. */
    steppedDown: bool,
    /** The epoch that ended; 0 when none did. */
    epoch: revision,
    /** Who leads now, where a successor was named; `undefined`: nobody yet. */
    successor: optional(nodeId, ''),
  }),
);
export type StepDownResponse = ValueOf<typeof stepDownResponse>;

export const setPausedRequest = message({ paused: bool });
export type SetPausedRequest = ValueOf<typeof setPausedRequest>;

export const raiseLineageRequest = message({
  /** Only to say what is found, and what would be done. */
  dryRun: bool,
  /** The highest lineage that the caller knows of from elsewhere; the new one will be above it. */
  knownLineage: uint32,
  /** The new lineage is at least this, also where nothing is wrong; 0: no such wish. */
  atLeast: uint32,
});
export type RaiseLineageRequest = ValueOf<typeof raiseLineageRequest>;

const lineageMark = converted(
  message({ lineage: uint32 }),
  (lineage: number) => ({ lineage }),
  ({ lineage }) => lineage,
);

export const raiseLineageResponse = message({
  electorId: nodeId,
  /**
   * - `would-raise`: it would have been raised, had it not been a dry run.
   * - `not-needed`: nothing is wrong with etcd's history, and nobody knows of a higher lineage.
   * - `leader-lives`: a leader of the lost history may still lead; not before its record has expired.
   */
  outcome: choice(['raised', 'would-raise', 'not-needed', 'leader-lives']),
  /** Why the elector refuses what etcd holds, for people; empty when it does not. */
  trouble: detail,
  /** What etcd calls itself, decimal. */
  clusterId: line(limits.nameBytesMax),
  /** What etcd is at. */
  revision,
  /** The lineage in etcd's mark; undefined when there is none that can be read. */
  lineageBefore: named('before', optional(lineageMark)),
  /** The highest that the elector and its caller know of. */
  tierLineage: uint32,
  /** The new lineage; 0 when none is needed. */
  raisedTo: uint32,
  /** For how long a leader of the lost history may live at most, in milliseconds; 0 when none does. */
  waitMs: cappedNumber(limits.validityMsMax),
  /** Who that is, for people. */
  waitFor: detail,
});
export type RaiseLineageResponse = ValueOf<typeof raiseLineageResponse>;
