/** Every delay and bound of the client, named once, with its reason. What a user may want to change is in `defaults`. */

/** The delays that a user can choose. */
export interface Delays {
  readonly timeoutMs: number;
  readonly cacheMs: number;
  readonly attemptTimeoutMs: number;
  readonly hedgeDelayMs: number;
  readonly backoffBaseMs: number;
  readonly backoffCapMs: number;
}

export const defaults: Delays = {
  /**
   * How long a call may take. A leader that is killed is replaced after at most the TTL of its lease and one election;
   * with a TTL of 3 s a call that began at the worst moment still succeeds.
   */
  timeoutMs: 5_000,
  /** A node that is watched says something every second; this is the longest silence before another one is watched. */
  cacheMs: 1_500,
  /** When one question is given up: many round trips and a garbage collection at the other end. */
  attemptTimeoutMs: 1_000,
  /**
   * When a second node is asked as well. Well above the p99 of a healthy node, so that hedges stay rare; well below
   * what a person notices.
   */
  hedgeDelayMs: 50,
  /** First back-off: waits a uniform random time up to this, then up to twice this, and so on. */
  backoffBaseMs: 20,
  /** Longest back-off. Twice its inverse is the questions per second of each waiting client that nobody answers: 4. */
  backoffCapMs: 500,
};

export const clientLimits = {
  /** Hints followed per call. A chain of nodes that each know a little more is shorter than this. */
  redirectsMax: 5,
  /** Attempts kept for a result or an error. */
  attemptsKeptMax: 32,
  /** Questions of one search, hedges, retries and redirects included. */
  asksPerSearchMax: 8,
  /** Questions of one search that are open at the same time: the first and two hedges. */
  asksAtOnceMax: 3,
  /** Seeds given to `createClient`. */
  seedsMax: 64,
  /** Endpoints remembered beside the seeds. Enough to survive them, few enough to list. */
  learntEndpointsMax: 32,
  /** Patterns of allowed targets given to `createClient`. */
  allowTargetsMax: 64,
  /** Elections that one client follows. */
  electionsMax: 1_024,
  /** Calls that wait at the same time for one election; more than this is a program gone wrong. */
  waitingCallsMax: 100_000,
  /** Watches open at the same time. */
  watchesMax: 10_000,
  /** Longest time-out and cache time that may be asked for: a timer of the platform takes 2^31 ms. */
  durationMsMax: 86_400_000,
  /** Back-off never waits less: a generator that draws zeros must not make a busy loop. */
  backoffMinMs: 2,
  /** Bytes that `fetch` keeps of a stream or of a `Request`'s body, to send them to the next leader. */
  fetchBodyBytesMax: 1_048_576,
  /** Connections kept open to nodes and electors. */
  channelsMax: 64,
} as const;

/**
 * How long work that cannot be repeated goes on after its leader was replaced. News of a successor can overtake the former
 * leader's last answer or its refusal, and to abort would fail a call that is about to succeed. Covers one lost packet.
 */
export const lastAnswerMs = 500;

export const countTuning = {
  /** A node waits up to 5 s for members that do not answer. */
  attemptTimeoutMs: 6_000,
  /** Room for a second node if the first one hangs. */
  timeoutMs: 10_000,
} as const;

/** What is known of other nodes, and for how long one that failed is left alone. */
export const endpointTuning = {
  /** After the first failure; doubles with each further one. */
  ejectBaseMs: 500,
  ejectCapMs: 30_000,
  /** Ejections are spread by this share, so that clients do not return together. */
  ejectJitter: 0.2,
  /** Weight of a new round trip in the smoothed one. */
  roundTripWeight: 0.2,
  /** How often the list of members is asked for, at the earliest; always beside a search. */
  listEveryMs: 300_000,
  /**
   * And this, while a node names an address that is not on it. A member that has just joined is found a moment later,
   * and a node that names strangers without end costs its clients one small question a second.
   */
  listAgainMs: 1_000,
} as const;

/** Token bucket for questions beyond the first: hedges and immediate retries, not paced ones. */
export const retryBudgetTuning = {
  /** Survives a burst: all seeds failing at once. */
  tokensMax: 10,
  /** Each search that succeeds earns this: at most one extra question in five is the steady state. */
  tokensPerSuccess: 0.2,
  /** A client that asks rarely must not stay without a hedge. */
  tokensPerSecond: 0.5,
} as const;

export const monitorTuning = {
  /**
   * A watched node that says nothing for so long is doubted, and another one watched beside it. Nodes repeat their
   * answer after 1.05 s without news; the rest is for the way and for a busy machine.
   */
  silenceMs: 1_250,
  /** Spread, so that not all clients of a node that pauses turn to its neighbours at once. */
  silenceSpreadMs: 100,
  /** The longest silence for a node that turned out to be only slow. */
  silenceMaxMs: 3_000,
  /**
   * A leader renews its record every third of its validity. When two renewals are overdue others are asked: the leader
   * may be dead, or the node cut off. A share of the validity, and the share over which clients spread.
   */
  overdueShare: 2 / 3,
  overdueSpread: 1 / 6,
  /** While a node that is watched names no leader, others are asked about this often. */
  askBesideMs: 1_000,
  /** After a watch that lasted this long the back-off begins anew: it paced itself. */
  stableAfterMs: 900,
  /** For how long a node is watched after the last question, at least and at most. */
  keepMinMs: 2_000,
  keepMaxMs: 60_000,
} as const;
