/**
 * What an operator may want to turn, each with the trade in it. Other numbers stand beside what they govern; bounds
 * that protect are in `limits.ts`.
 */
export interface EngineTuning {
  /**
   * Links a member dials. The overlay is then a random graph of average degree 2 × fan-out, whose
   * diameter is about ln N / ln(2 × fan-out): 3 to 4 for 500 members at 4. More links mean fewer hops
   * when every link pushes and more survivors of a mass failure, at the price of idle traffic and memory.
   */
  readonly fanout: number;
  /** Inbound links accepted before a dialler is sent elsewhere: `fanout` is the average. Bounds the burst that a push costs. */
  readonly inboundLinks: number;
  /**
   * A lazy link pushes a change after about this long, unless the other end turns out to hold it by then. Longer: fewer needless
   * pushes on a slow network. Shorter: a broken tree is by-passed sooner.
   */
  readonly lazyDelayMs: number;
  /** Time between anti-entropy rounds. A lost message is repaired within about one. */
  readonly roundMs: number;
  /** Each link carries a frame at least this often. Shorter: a silent death is noticed sooner, for more frames. */
  readonly beatMs: number;
  /**
   * How long a link may be silent while its port accepts. It includes one beat, so 10 s of a stall are borne with. Longer: a
   * frozen process is found later.
   */
  readonly silenceMs: number;
  /** How long the answer to a probe is waited for. Longer: slower networks are no deaths, and deaths are found later. */
  readonly probeTimeoutMs: number;
  /** How long a suspected member has to refute before it is considered dead. Above the time of a frame to it and back. */
  readonly suspicionMs: number;
  /** How long a link may take to greet. */
  readonly handshakeMs: number;
  /** An address that fails is left alone for 200 ms, twice as long each time, and up to this. */
  readonly redialMsMax: number;
  /** An outbound link is replaced about this often, so that the graph stays random; 0 never. */
  readonly rotationMs: number;
  /** Without a link for this long, a member that knows of others is isolated: an alarm. */
  readonly isolationMs: number;
  /**
   * The dead, those that left, and elections without a leader are forgotten after this. Longer than any
   * partition that is to heal by itself.
   */
  readonly forgetMs: number;
  /** Breaks one rule, so that a checker can show that it notices. Never set outside of such a test. */
  readonly brokenRule: BrokenRule | undefined;
}

/**
 * `accept-older`: a record of a member replaces any other, newer ones too. `revive-left`: a late message brings back a
 * member that left. `never-refute`: a member does not refute a suspicion. `ignore-delay`: the time that a leader record was
 * on its way is not part of its age.
 */
export type BrokenRule = 'accept-older' | 'revive-left' | 'never-refute' | 'ignore-delay';

export const defaultTuning: EngineTuning = {
  fanout: 4,
  inboundLinks: 16,
  lazyDelayMs: 40,
  roundMs: 1000,
  beatMs: 3000,
  silenceMs: 13_000,
  probeTimeoutMs: 1500,
  suspicionMs: 1200,
  handshakeMs: 5000,
  redialMsMax: 10_000,
  rotationMs: 120_000,
  isolationMs: 5000,
  forgetMs: 24 * 3_600_000,
  brokenRule: undefined,
};
