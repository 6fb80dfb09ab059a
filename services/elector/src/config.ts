/**
 * The limits, timings and defaults of an elector, each with its formula and its reason. The
 * protocol's numbers are defined elsewhere.
 */
import { limits } from '@herald/core';

const clamp = (value: number, min: number, max: number): number =>
  Math.min(max, Math.max(min, value));

export const electorLimits = {
  /**
   * etcd never grants less than 3/2 of its election timeout, which is 2 s by default. Asking for 1
   * s is allowed, and yields those 2 s.
   */
  ttlSecondsMin: 1,
  /** A record must not claim to be valid for longer than the protocol allows. */
  ttlSecondsMax: limits.validityMsMax / 1_000,
  /**
   * How many elections one read requests as separate ranges. etcd allows 128 operations in a
   * transaction. An elector with more elections reads the whole cluster instead, at a cost that
   * grows with the number of keys.
   */
  rangesPerReadMax: 100,
  /**
   * The largest answer that is accepted from etcd. It has to hold the candidates of all elections,
   * and foreign candidates can have values of any size.
   */
  answerBytesMax: 64 * 2 ** 20,
  /**
   * The longest value of a candidate's key. The JSON value is longer than the same fields in a
   * record, so a value of this length fits into `recordBytesMax` together with the election's name,
   * the issuer and the version.
   */
  candidateValueBytesMax: limits.recordBytesMax - 512,
  priorityMax: 100,
  /** With a shorter delay, the leadership would move each time that an elector is restarted. */
  preemptDelayMsMin: 1_000,
  preemptDelayMsMax: 86_400_000,
  stopTimeoutMsMax: 600_000,
  /** The stop delay is limited because no elector accepts new work while it lasts. */
  stopDelayMsMax: 300_000,
  /** A run that takes longer than a day keeps a deployment waiting for too long. */
  finishTimeoutMsMax: 86_400_000,
  /** The longest delay that the platform's timers accept. */
  etcdWaitMsMax: 2 ** 32 - 1,
  /** An elector can take part in as many elections as a member carries records for. */
  electionsPerElectorMax: limits.electionsMax,
} as const;

/** The timings of an elector. Most are derived from the TTL that etcd granted. */
export const pace = {
  /**
   * Subtracted from the lease's end. Covers clocks that tick at different rates (10 % between two
   * renewals is far beyond any quartz) and the time between an `isLeader()` and the action that
   * relies on it. At least 100 ms, since the latter does not shrink with the TTL; at most 1 s.
   */
  marginMs: (ttlMs: number): number => clamp(ttlMs / 10, 100, 1_000),
  /** How often a leader publishes its record. A standby renews its lease as often. */
  publishIntervalMs: (ttlMs: number): number => ttlMs / 3,
  /** How often a leader renews its lease. An outage of etcd then finds 0.73 of the TTL left. */
  renewIntervalMs: (ttlMs: number): number => ttlMs / 6,
  /**
   * How much later than the last answer a call may be before it also goes to the next endpoint.
   * Three endpoints are thus asked between two renewals, and within the 2 s of `close()`.
   */
  hedgeMs: (ttlMs: number): number => clamp(ttlMs / 18, 150, 500),
  /**
   * The default timeout of all calls but renewals. It is 2 s while etcd is fast. A long lease lets
   * it grow with etcd's answers, and double after a timeout, so that a first slow answer is seen.
   */
  callTimeoutMs: (ttlMs: number, latencyMs: number, hasTimedOut: boolean): number => {
    const usualMs = defaults.etcdCallTimeoutMs;
    const neededMs = Math.max(3 * latencyMs, hasTimedOut ? 2 * usualMs : 0);
    return Math.max(usualMs, Math.min(neededMs, ttlMs / 2));
  },
  /** How long an elector stays a standby although it cannot read its elections, and so cannot lead. */
  unreadMsMax: (ttlMs: number): number => 2 * ttlMs,
  /** How long a former leader waits for the release of its key, before it retracts its record. */
  retractAfterMs: 600,
  /** The pause after a failed pass or a broken watch. */
  retryBackoff: { baseMs: 50, capMs: 3_000 },
  /** Pause before an election that etcd has refused is tried again. A refused read can cost etcd as much as the largest answer. */
  probeBackoff: { baseMs: 1_000, capMs: 30_000 },
  /**
   * How long to wait after etcd has refused a sign-in. Each attempt costs etcd up to 100 ms of CPU,
   * so a wrong password takes less than 2 % of one of etcd's processors. Once the password is
   * corrected, the elector signs in within half a minute.
   */
  signInBackoff: { baseMs: 250, capMs: 30_000 },
  /**
   * The longest retry pause while a lease is held. It is short compared with the renewal interval,
   * because the deadline is approaching.
   */
  retryMsMax: (ttlMs: number): number => clamp(ttlMs / 12, 100, 2_000),
  /**
   * How long before a leader's deadline a command gets SIGTERM if no renewal succeeds. Renewals are
   * retried until then, which is 0.7 of the TTL after the last one.
   */
  noticeMs: (ttlMs: number): number => ttlMs / 5,
  /**
   * How long the only candidate stays out after stepping down. It is long enough for a starting
   * elector to become a candidate, and short compared with a lease.
   */
  holdBackMs: (ttlMs: number): number => clamp(ttlMs / 3, 200, 2_000),
  /**
   * How long an elector stays out after it lost or released its lease. It would be the last standby
   * anyway. Its new lease, its new key and the resulting reads on every elector would compete with
   * the successor's record, which has to reach the whole fleet just then.
   */
  rejoinMs: 300,
  /**
   * How long an elector that does not take over lets the successor publish its record, before it
   * reads the election itself. Gossip's pushes take some tens of milliseconds; if the successor
   * dies within them, the failover takes this much longer.
   */
  bystanderDelayMs: 150,
  /** How much longer a successor may need for its first record, if its read shows this many changed elections. */
  takeoverReadMs: (electionCount: number): number => electionCount / 2,
  /**
   * The longest pause between two records of a leader that is still working through its elections.
   * Many records leave in batches, and queue at both ends.
   */
  recordPauseMs: (electionCount: number): number => 500 + electionCount,
  /** An elector without a lease reads its elections this often, even if the watch reports nothing. */
  rereadIntervalMs: (ttlMs: number): number => (ttlMs * 2) / 3,
  /** A warning of trouble that may pass by itself waits this long: thirty times the limit for a write to the state folder. */
  warningPatienceMs: 30_000,
  /**
   * How long a key with this elector's id can be a leftover from before a restart. It lasts until
   * its lease ends, and etcd extends the lease once if etcd's own leader changes.
   */
  formerLifeMs: (ttlMs: number): number => 2 * ttlMs,
  /**
   * How often a service is checked. It loses the leadership after three timeouts in a row, or at
   * once after an explicit failure. It then has to pass three checks in a row. `startMs` is the
   * time that a service may usually take to pass its first check.
   */
  health: {
    startMs: 45_000,
    intervalMs: 1_000,
    timeoutMs: 1_000,
    silencesMax: 3,
    answersToReturn: 3,
  },
  /**
   * The fraction of a record's validity after which other electors vouch for a silent leader
   * (publish a record on its behalf). Each adds a random part of the second fraction, so that
   * usually only one vouches. A leader publishes every third of its lease, and etcd rounds the
   * remaining time down to whole seconds. So with a fraction of one half, electors would vouch for
   * leaders that are on time.
   */
  vouchAfterShare: 0.65,
  vouchSpreadShare: 0.2,
  /** The pause before asking etcd again, if it is not yet certain that a silent leader is alive. */
  vouchRetryMs: 500,
  /**
   * The pause before the guardian of a last will is restarted. A guardian that ran for a while is
   * not crash-looping but was killed, so the back-off starts over.
   */
  guardianBackoff: { baseMs: 50, capMs: 60_000 },
  guardianProvenMs: 5_000,
  /** If failures leave a process without a guardian for longer than this, it is more than a restart. */
  guardianGapMsMax: 5_000,
  /**
   * How often a leader checks for a candidate with a higher priority. This needs no call, because
   * the candidates are cached.
   */
  preferIntervalMs: (delayMs: number): number => clamp(delayMs / 10, 10, 30_000),
  /**
   * How long a hand-over waits until the successor is known. It is longer than the default lease,
   * in case the first standby has died.
   */
  successorMs: 4_000,
  successorPollMs: 10,
  /**
   * How long a program may keep leading after it has left its `leadership()` loop, before Herald
   * warns about it.
   */
  leftLoopMs: 500,
  /**
   * How often a leader checks the time of day for its job. If the clock was set or the machine was
   * suspended, a run can be late by this much.
   */
  dayClockStepMs: 10_000,
  /**
   * How long after a run is due the other electors check whether the leader has begun the run. The
   * check costs each of them one read.
   */
  jobGraceMs: 30_000,
  /**
   * How long the check of a job's command may make no progress, before the leader leaves the run to
   * a standby. A step of it makes up to three calls, and a busy disk can take 6 s for each.
   */
  workCheckMsMax: 25_000,
  /**
   * How often an elector with jobs reads whether an operator has given an order for a job. One read
   * covers all its jobs.
   */
  ordersLookMs: 2_000,
  /** How often `herald once` checks whether another machine has begun its run, while it waits for its turn. */
  onceLookMs: 1_000,
  /**
   * How long a candidate waits for a write to the state folder, so that it can lead even if its
   * disk hangs.
   */
  stateWaitMs: 1_000,
  /**
   * How soon a caller of `Confirm` may retry while a successor is taking over, which takes
   * milliseconds.
   */
  retryVacantMs: 100,
} as const;

export const defaults = {
  ttlSeconds: 3,
  priority: 0,
  /**
   * Like keepalived's `preempt_delay`. It is much longer than a failing start, and much shorter
   * than a working day.
   */
  preemptDelayMs: 300_000,
  prefix: 'herald',
  cluster: 'default',
  etcd: 'http://127.0.0.1:2379',
  port: 7400,
  /**
   * The timeout of a call to etcd. It is many times the usual duration, and short compared with a
   * failover.
   */
  etcdCallTimeoutMs: 2_000,
  /** How long a starting elector waits for etcd. */
  etcdWaitMs: 10_000,
  /**
   * How long a starting elector that joins a cluster waits for its first connection to a member, and
   * then for the cluster's records.
   */
  linkWaitMs: 1_000,
  linkSyncMs: 100,
  /**
   * An elector that joins a cluster and finds an etcd without a mark waits this long for records
   * before it writes the mark, because a wiped etcd looks like a new one. This delays only the
   * first start of a cluster.
   */
  foundingDelayMs: 500,
  closeTimeoutMs: 2_000,
  /**
   * Chosen so that a hand-over fits into the 10 s that `docker stop` allows, as long as etcd
   * answers.
   */
  stopTimeoutMs: 8_000,
} as const;
