/** The client's delays and limits, each with its reason. Those that a user can change are in `defaults`. */

/** The delays that a user can choose. */
export interface Delays {
  readonly timeoutMs: number;
  readonly cacheMs: number;
  readonly attemptTimeoutMs: number;
  readonly hedgeDelayMs: number;
  readonly backoffBaseMs: number;
  readonly backoffCapMs: number;
  readonly lastAnswerMs: number;
}

/** The values of the client's options that a program leaves out. */
export const defaults: Delays = {
  /**
   * How long a call may take. A leader that is killed is replaced after at most the TTL of its lease and one election;
   * with a TTL of 3 s a call that began at the worst moment still succeeds.
   */
  timeoutMs: 5_000,
  /** How long a confirmed record is served from the cache. A watched node confirms it every second. */
  cacheMs: 1_500,
  /**
   * The time after which a request is overdue. It allows for many round trips and a garbage
   * collection. Unless the user sets it, it adapts (`adaptiveDelays.ts`).
   */
  attemptTimeoutMs: 1_000,
  /**
   * The delay before a second node is asked as well (a hedge). It is well above the p99 latency of
   * a healthy node, so that hedges stay rare, and well below what a person notices. Unless the user
   * sets it, it adapts (`adaptiveDelays.ts`).
   */
  hedgeDelayMs: 50,
  /**
   * The first back-off is a uniformly random time up to this value. The bound doubles with each
   * further back-off.
   */
  backoffBaseMs: 20,
  /** Longest back-off. On average a client waits half of it, so it sends 4 requests a second while no node answers. */
  backoffCapMs: 500,
  /**
   * How long work that is not idempotent may continue after its leader was replaced. News of a successor can overtake
   * the former leader's last answer or its refusal. The time covers one lost packet. It is not longer, because some
   * work ends only by its signal.
   */
  lastAnswerMs: 500,
};

/** The bounds on a client's options, and on what it keeps in memory. */
export const clientLimits = {
  /** Redirects followed per call. In practice, a chain of nodes that each know a little more is shorter than this. */
  redirectsMax: 5,
  /** Attempts kept for a result or an error. */
  attemptsKeptMax: 32,
  /** Requests of one search, including hedges, retries and redirects. */
  asksPerSearchMax: 8,
  /**
   * The most requests that one search has open at once. At this limit, the search asks a further
   * member only when the open requests are overdue.
   */
  asksAtOnceMax: 3,
  /** Seeds given to `createClient`. */
  seedsMax: 64,
  /** Nodes remembered in addition to the seeds: enough to outlive the seeds, and few enough to list. */
  learntEndpointsMax: 32,
  /** Patterns of allowed targets given to `createClient`. */
  allowTargetsMax: 64,
  /** Elections that one client follows. */
  electionsMax: 1_024,
  /** Pending calls for one election. A program that exceeds this has a bug. */
  waitingCallsMax: 100_000,
  /** Watches open at the same time. */
  watchesMax: 10_000,
  /** Longest time-out and cache time that may be set. It is well below the 2^31 ms that a timer can wait. */
  durationMsMax: 86_400_000,
  /** Shortest back-off, so that a random generator that returns zeros cannot cause a busy loop. */
  backoffMinMs: 2,
  /** Bytes that `fetch` keeps of a stream, to send them to the next leader. */
  fetchBodyBytesMax: 1_048_576,
  /** Connections that a shared transport keeps open. A client's own transport keeps two to members. */
  channelsMax: 64,
} as const;

export const handOverTuning = {
  /**
   * The longest that a call without `timeoutMs` takes. It covers the leader's default stop timeout
   * of 8 s, plus the time that the successor needs to start.
   */
  timeoutMaxMs: 15_000,
  /** How often an operator asks the elector whether a hand-over is still in progress. */
  askEveryMs: 1_000,
} as const;

export const countTuning = {
  /** A node waits up to 5 s for members that do not answer. */
  attemptTimeoutMs: 6_000,
  /** Room for a second node if the first one hangs. */
  timeoutMs: 10_000,
} as const;

/** How many other members a client remembers, and how long it avoids one that has failed. */
export const endpointTuning = {
  /**
   * How long a member is avoided after its first failure. The time doubles with each further
   * failure.
   */
  ejectBaseMs: 500,
  ejectCapMs: 30_000,
  /**
   * The length of an ejection varies at random by this share, so that clients do not all return to
   * the member at once.
   */
  ejectJitter: 0.2,
  /** Weight of a slower round trip in the smoothed one. */
  roundTripWeight: 0.2,
  /** Electors remembered as the last resort. */
  electorsMax: 8,
  /**
   * After this many unanswered requests, a search asks electors even though there are nodes left to
   * ask.
   */
  electorsAfter: 3,
  /** How often a client that reaches no member retries a seed. A refusal costs no handshake. */
  seedAgainMs: 750,
  /** How often the sample of members is renewed and the spare is asked. Members close idle connections after 300 s. */
  upkeepMs: 240_000,
  /** The shortest time between two samples, for a client that keeps switching to another member. */
  sampleAgainMs: 3_000,
  /**
   * The pause between checks after an address turned out not to belong to a member. So a node that
   * names false addresses causes each of its clients only one request a second.
   */
  checkAgainMs: 1_000,
} as const;

export const delayTuning = {
  /** The hedge delay for a new connection: four round trips between continents, or a handshake on a busy machine. */
  connectMs: 500,
  /** The longest that a request stays open, and the longest hedge delay. */
  questionMaxMs: 8_000,
  /** The most extra time that nodes get after they were slow, and for how long they get it. */
  slackMaxMs: 4_000,
  slackLastsMs: 30_000,
  /**
   * If two members report that they are busy, the client waits at most this long before it asks a
   * third.
   */
  pushbackMaxMs: 2_000,
  /** If all members are behind, each names others, and every call would open five connections. */
  redirectDials: { burst: 15, perSecond: 0.5 },
} as const;

export const opinionTuning = {
  /**
   * The shortest pause between requests for a second opinion. With a lease of 3 s, the second pause
   * ends after a crashed leader was replaced, and the fourth pause ends within 10 s of the last
   * renewal.
   */
  pauseMinMs: 2_200,
  pauseMaxMs: 15_000,
  /**
   * A pause lasts this share of the time since the trouble began. That gives nine second opinions
   * in the first minute, and then four a minute.
   */
  pauseShare: 0.8,
  pauseSpread: 0.1,
  /**
   * After a second opinion, no connection is opened for this many times the duration of its
   * request.
   */
  restPerMs: 4,
  /**
   * How long the client waits after a change of node before it connects to a spare member. Jitter
   * can double the delay. A short script has ended by then.
   */
  spareAfterMs: 1_000,
  /**
   * The rate limit of new connections for second opinions. If half of the nodes are cut off, asking
   * the spare and three new members finds the leader 15 times in 16.
   */
  dials: { burst: 3, perSecond: 1 / 60 },
  /** The first new connection after this much trouble goes to a seed. At the full rate, it is the sixth. */
  seedAfterMs: 180_000,
} as const;

export const monitorTuning = {
  /**
   * After this long without an answer, a watched node counts as silent, and the client looks for another. Nodes repeat
   * their answer after 1.05 s without news. The rest is a margin for the network and for a busy machine.
   */
  silenceMs: 1_250,
  /** Jitter, so that the clients of a paused node do not all turn to other nodes at once. */
  silenceSpreadMs: 100,
  /** The upper bound for `silenceMs`, which is extended while nodes are slow. */
  silenceMaxMs: 3_000,
  /**
   * A leader renews its record every third of its validity. When two renewals are overdue, other members are asked,
   * because the leader may be dead or the node cut off. Both values are shares of the validity: the threshold and its
   * jitter.
   */
  overdueShare: 2 / 3,
  overdueSpread: 1 / 6,
  /** A change of leader usually takes less than this. */
  changeMs: 1_000,
  /**
   * If a leader is overdue again within this time, that counts as the same incident, and the
   * schedule of second opinions does not restart.
   */
  sameTroubleMs: 5_000,
  /**
   * After a watch has lasted this long, the back-off is reset, because watches that last this long
   * cannot cause rapid retries.
   */
  stableAfterMs: 900,
  /**
   * If the first answer of a watch takes longer than this, all its later records look too old. So
   * such a watch is opened again.
   */
  slowStartMs: 400,
  /** Pauses before a watch is opened again. */
  reopen: { baseMs: 1_000, capMs: 60_000 },
  /** The shortest and the longest time for which a node is watched after the last call. */
  keepMinMs: 2_000,
  keepMaxMs: 60_000,
} as const;
