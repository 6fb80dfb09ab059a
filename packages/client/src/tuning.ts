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
  /** When a question is overdue: many round trips and a garbage collection. Unless it is set, it adapts (`pace.ts`). */
  attemptTimeoutMs: 1_000,
  /**
   * When a second node is asked as well. Well above the p99 of a healthy node, so that hedges stay rare; well below
   * what a person notices. Unless it is set, it adapts (`pace.ts`).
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
  /** Open questions of one search, beyond which a hedge waits until they are overdue. */
  asksAtOnceMax: 3,
  /** Seeds given to `createClient`. */
  seedsMax: 64,
  /** Nodes remembered beside the seeds. Enough to survive them, few enough to list. */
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
  /** Bytes that `fetch` keeps of a stream, to send them to the next leader. */
  fetchBodyBytesMax: 1_048_576,
  /** Connections that a shared transport keeps open. A client's own transport keeps two to members. */
  channelsMax: 64,
} as const;

/**
 * How long work that cannot be repeated goes on after its leader was replaced. News of a successor can overtake the former
 * leader's last answer or its refusal, and to abort would fail a call that is about to succeed. Covers one lost packet.
 */
export const lastAnswerMs = 500;

export const handOverTuning = {
  /** The longest that a call without `timeoutMs` takes: the leader's default stop timeout of 8 s, and the successor's start. */
  timeoutMaxMs: 15_000,
  /** How often an operator that waits for a hand-over asks whether it goes on. */
  askEveryMs: 1_000,
} as const;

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
  /** Weight of a slower round trip in the smoothed one. */
  roundTripWeight: 0.2,
  /** Electors remembered as the last resort. */
  electorsMax: 8,
  /** Unanswered questions of one search before electors are asked although there are nodes. */
  electorsAfter: 3,
  /** How often the sample of members is renewed and the spare is asked. Members close idle connections after 300 s. */
  upkeepMs: 240_000,
  /** The shortest time between two samples, for a client that moves again and again. */
  sampleAgainMs: 3_000,
  /** After an address turned out to be no member. A node that names strangers costs its clients one question a second. */
  checkAgainMs: 1_000,
} as const;

export const paceTuning = {
  /** The hedge delay for a new connection: four round trips between continents, or a handshake on a busy machine. */
  connectMs: 500,
  /** The longest that a question stays open, and the longest hedge delay. */
  questionMaxMs: 8_000,
  /** The most time that nodes get in addition after they turned out to be slow, and for how long they get it. */
  slackMaxMs: 4_000,
  slackLastsMs: 30_000,
  /** The longest that two busy members keep a client from asking a third one. */
  pushbackMaxMs: 2_000,
} as const;

export const opinionTuning = {
  /**
   * The shortest pause. The second of them comes after a crashed leader was replaced, and the fourth within 10 s of the
   * last renewal, if the lease is 3 s.
   */
  pauseMinMs: 2_200,
  pauseMaxMs: 15_000,
  /** A pause is this share of the time since the trouble began: nine opinions in the first minute, then four. */
  pauseShare: 0.8,
  pauseSpread: 0.1,
  /** After an opinion, no connection is opened for this multiple of the time that it took. */
  restPerMs: 4,
  /** From a change of node until the spare is connected, spread up to twice this. A short script has ended by then. */
  spareAfterMs: 1_000,
  /** New connections for opinions. With the spare they find the leader 15 times in 16 if half of the nodes are cut off. */
  dials: { burst: 3, perSecond: 1 / 60 },
} as const;

export const monitorTuning = {
  /**
   * A watched node that says nothing for so long is doubted, and another one watched beside it. Nodes repeat their
   * answer after 1.05 s without news; the rest is for the way and for a busy machine.
   */
  silenceMs: 1_250,
  /** Spread, so that not all clients of a node that pauses turn to its neighbours at once. */
  silenceSpreadMs: 100,
  /** The longest silence while nodes are slow. */
  silenceMaxMs: 3_000,
  /**
   * A leader renews its record every third of its validity. When two renewals are overdue others are asked: the leader
   * may be dead, or the node cut off. A share of the validity, and the share over which clients spread.
   */
  overdueShare: 2 / 3,
  overdueSpread: 1 / 6,
  /** A change of leader usually takes less than this. */
  changeMs: 1_000,
  /** A leader that is overdue again within this time is the same trouble, and does not restart the second opinions. */
  sameTroubleMs: 5_000,
  /** After a watch that lasted this long the back-off begins anew: it paced itself. */
  stableAfterMs: 900,
  /** A first answer that takes longer makes all later records of its watch look too old, so the watch is opened again. */
  slowStartMs: 400,
  /** Pauses before a watch is opened again. */
  reopen: { baseMs: 1_000, capMs: 60_000 },
  /** For how long a node is watched after the last question, at least and at most. */
  keepMinMs: 2_000,
  keepMaxMs: 60_000,
} as const;
