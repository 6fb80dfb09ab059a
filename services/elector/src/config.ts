/** Every number of an elector that is not the protocol's, named once, with its formula and its reason. */
import { limits } from '@herald/core';

const clamp = (value: number, min: number, max: number): number =>
  Math.min(max, Math.max(min, value));

export const electorLimits = {
  /**
   * etcd never grants less than 3/2 of its election timeout, 2 s as it is shipped; asking for 1 s
   * is allowed and yields those 2 s.
   */
  ttlSecondsMin: 1,
  /** A record must not claim to be valid for longer than the protocol allows. */
  ttlSecondsMax: limits.validityMsMax / 1_000,
  /**
   * Elections that one read asks for one by one. etcd takes 128 operations in a transaction. An elector with more of them
   * reads the whole cluster instead, which costs as much as there are keys in it.
   */
  rangesPerReadMax: 100,
  /** What one answer of etcd may bring: the lines of all elections, and proposals of any size of candidates of other makes. */
  answerBytesMax: 64 * 2 ** 20,
  /**
   * The value of a key as JSON is longer than its fields in a record, so a value of this length
   * fits `recordBytesMax` with the election's name, the issuer and the version beside it.
   */
  candidateValueBytesMax: limits.recordBytesMax - 512,
  priorityMax: 100,
  /** With less, the leadership would move each time that an elector is restarted. */
  preemptDelayMsMin: 1_000,
  preemptDelayMsMax: 86_400_000,
  stopTimeoutMsMax: 600_000,
  /** Nobody takes new work during this wait. */
  stopDelayMsMax: 300_000,
  /** A run that takes longer than a day keeps a deployment waiting for too long. */
  finishTimeoutMsMax: 86_400_000,
  /** The longest time that a timer of the platform takes. */
  etcdWaitMsMax: 2 ** 32 - 1,
  /** Elections of one elector: as many as a member carries records for. */
  electionsPerElectorMax: limits.electionsMax,
} as const;

/** The pace of an elector; everything follows from the TTL that etcd granted. */
export const pace = {
  /**
   * Subtracted from the lease's end. Covers clocks that tick at different rates (10 % between two
   * renewals is far beyond any quartz) and the time between an `isLeader()` and what is done with
   * its answer. At least 100 ms, since the latter does not shrink with the TTL; at most 1 s.
   */
  marginMs: (ttlMs: number): number => clamp(ttlMs / 10, 100, 1_000),
  /** Two renewals can fail before the deadline is in danger. */
  renewIntervalMs: (ttlMs: number): number => ttlMs / 3,
  /**
   * How long a call may hang that a lease depends on. A renewal and its read are sent together. So when both
   * connections have just died, that is known after T/3 + T/5, and the next attempt (+ T/12 of pause) has other ones
   * long before the deadline at 0.9 T.
   */
  callTimeoutMs: (ttlMs: number): number => clamp(ttlMs / 5, 200, 5_000),
  /** Pause after a turn that failed, or a watch that broke. */
  retryBackoff: { baseMs: 50, capMs: 3_000 },
  /** Pause before an election that etcd has refused is tried again. A refused read can cost etcd as much as the largest answer. */
  probeBackoff: { baseMs: 1_000, capMs: 30_000 },
  /**
   * Pause before etcd is shown a user again that it has refused. It costs etcd up to 100 ms of CPU each time; so an elector
   * with a wrong password takes less than 2 % of a processor, and one whose password was put right in etcd is back within
   * half a minute.
   */
  signInBackoff: { baseMs: 250, capMs: 30_000 },
  /** The same while a lease is held: short beside the interval, since the deadline is running. */
  retryMsMax: (ttlMs: number): number => clamp(ttlMs / 12, 100, 2_000),
  /**
   * How long a connection may take until its first answer, whatever calls wait for it, when so many in a row were given up
   * without one. None at first: a member of etcd that is dead must not cost a renewal more than its timeout. Then half a
   * second, doubled up to 4 s: a process that is short of CPU, and a slow line, take longer for a dial than a
   * renewal waits, and would dial for ever. Longer: a black hole that ends is noticed later.
   */
  openingPatienceMs: (unansweredCount: number): number =>
    unansweredCount === 0 ? 0 : Math.min(4_000, 500 * 2 ** Math.min(unansweredCount - 1, 30)),
  /**
   * How long before a leader's deadline a command gets SIGTERM, because no renewal succeeds. Renewals are tried again
   * until then: at 0.7 T two have failed.
   */
  noticeMs: (ttlMs: number): number => ttlMs / 5,
  /**
   * How long a candidate that stepped down alone stays away: long enough for another one that is just
   * starting to become a candidate, short beside a lease.
   */
  holdBackMs: (ttlMs: number): number => clamp(ttlMs / 3, 200, 2_000),
  /**
   * How long one that lost its lease, or gave it back, stays away. It would be the last standby anyway; and a
   * lease, a key and the reads that the key gives rise to at every elector would compete with the news of the
   * successor, which has to reach the whole fleet just then.
   */
  rejoinMs: 300,
  /**
   * How long an elector that does not take over lets the successor publish its record, before it reads the
   * election itself. The tier's pushes take some tens of milliseconds; a successor that dies within
   * them costs this much more.
   */
  bystanderDelayMs: 150,
  /** Elections are read again after this time, even if the watch reports nothing. */
  rereadIntervalMs: (ttlMs: number): number => (ttlMs * 2) / 3,
  /**
   * For how long a key of the own id can be what a former life left behind: until its lease ends, which etcd puts off once
   * when its own leader changes.
   */
  formerLifeMs: (ttlMs: number): number => 2 * ttlMs,
  /**
   * How often a service is asked whether it can lead. It loses the leadership with the third answer in a row that does not
   * come in time, and a clear no ends it at once. Then it has to give three good answers in a row.
   */
  health: { intervalMs: 1_000, timeoutMs: 1_000, silencesMax: 3, answersToReturn: 3 },
  /**
   * Share of a record's validity after which others vouch for its leader, and the share over which they spread at random,
   * so that mostly one of them does. A leader renews every third of its lease, and etcd reports what is left of it in
   * whole seconds, rounded down: after half of that they would vouch for leaders that are on time.
   */
  vouchAfterShare: 0.65,
  vouchSpreadShare: 0.2,
  /** When it is not certain that a silent leader lives: ask again after this. */
  vouchRetryMs: 500,
  /**
   * Pause before the guardian of a last will is started again. One that had lived for a while did not fail but was
   * killed, and the next one is started at once.
   */
  guardianBackoff: { baseMs: 50, capMs: 60_000 },
  guardianProvenMs: 5_000,
  /** How often a leader looks whether another candidate is preferred. Costs no call: it knows the candidates. */
  preferIntervalMs: (delayMs: number): number => clamp(delayMs / 10, 10, 30_000),
  /** How long a hand-over waits until the successor is known: longer than the default lease of a successor that died. */
  successorMs: 4_000,
  successorPollMs: 10,
  /** How long a program that has left its loop may go on leading before it is warned. */
  leftLoopMs: 500,
  /** How often a leader looks at the time of day for its job: after the clock was set, or the machine suspended, it is as late. */
  dayClockStepMs: 10_000,
  /** How long after a due time other electors look whether the leader has begun it. Costs each of them one read. */
  jobGraceMs: 30_000,
  /** How often an elector with jobs reads whether an operator has given an order. One read covers all its jobs. */
  ordersLookMs: 2_000,
  /** How often `herald once` checks whether another machine has begun its run, while it waits for its turn. */
  onceLookMs: 1_000,
  /** How long a candidate waits for the state folder: an elector leads even if its disk hangs. */
  stateWaitMs: 1_000,
  /** When a caller of `Confirm` may ask again while a successor is taking over: it takes milliseconds. */
  retryVacantMs: 100,
} as const;

export const defaults = {
  ttlSeconds: 3,
  priority: 0,
  /** As `preempt_delay` of keepalived: long beside a start that fails, short beside a working day. */
  preemptDelayMs: 300_000,
  prefix: 'herald',
  cluster: 'default',
  etcd: 'http://127.0.0.1:2379',
  port: 7400,
  /** A call to etcd: many times what it takes, and short beside a failover. */
  etcdCallTimeoutMs: 2_000,
  /** How long the process waits for etcd at its start, and for its last words to etcd at its end. */
  etcdWaitMs: 10_000,
  /** How long a start that joins a tier waits for its first link, and then for what the tier knows. */
  linkWaitMs: 1_000,
  linkSyncMs: 100,
  /**
   * Who joins a tier and finds an etcd without a mark listens for this long before it marks it: one that was
   * wiped looks like one that is new. Costs the first start of a cluster as much, and no other.
   */
  foundingDelayMs: 500,
  closeTimeoutMs: 2_000,
  /** With an etcd that answers, a hand-over fits into the 10 s that `docker stop` allows. */
  stopTimeoutMs: 8_000,
} as const;
