/**
 * The settings that an operator may want to tune, each with its trade-off. Other constants are next
 * to the code that uses them, and protective limits are in `limits.ts`.
 */
export interface EngineTuning {
  /**
   * How many links a member dials. The overlay is then a random graph with an average degree of 2 ×
   * fan-out and a diameter of about ln N / ln(2 × fan-out), which is 3 to 4 hops for 500 members at
   * the default. More links mean fewer hops and more survivors of a mass failure, but cost idle
   * traffic and memory.
   */
  readonly fanout: number;
  /**
   * How many inbound links a member accepts before it redirects diallers to other members. The
   * average member has `fanout` inbound links. The limit bounds the burst of frames that one push
   * causes.
   */
  readonly inboundLinks: number;
  /**
   * The approximate delay before a leader change is pushed to peers outside the broadcast tree that still lack the
   * change. A longer delay avoids needless pushes on a slow network. A shorter one bypasses a broken tree sooner.
   */
  readonly lazyDelayMs: number;
  /**
   * The time between anti-entropy rounds, or `beatMs` if that is shorter. A lost message is repaired
   * within about one round.
   */
  readonly roundMs: number;
  /**
   * Each link carries a frame at least this often. A shorter interval detects a silent failure
   * sooner, but costs more frames. A steady link counts as silent after this time plus a second,
   * and an irregular one after at most twice that sum.
   */
  readonly beatMs: number;
  /**
   * How long a link may be silent while its port accepts connections. The time includes one
   * heartbeat interval, so the default tolerates a stall of 10 s. With a longer time, a frozen
   * process is detected later.
   */
  readonly silenceMs: number;
  /**
   * How long to wait for the answer to a probe. A longer time tolerates slower networks, but
   * detects failures later.
   */
  readonly probeTimeoutMs: number;
  /**
   * How long a suspected member has to prove that it is alive before it is declared dead. Must exceed the round-trip
   * time to that member.
   */
  readonly suspicionMs: number;
  /** The timeout of a link's handshake. */
  readonly handshakeMs: number;
  /**
   * The longest back-off of an address that fails. The back-off starts at 200 ms and doubles each
   * time.
   */
  readonly redialMsMax: number;
  /**
   * An outbound link is replaced about this often, so that the graph stays random. 0 turns this
   * off.
   */
  readonly rotationMs: number;
  /** A member that knows of others raises the isolation alarm after this long without a link. */
  readonly isolationMs: number;
  /**
   * Dead members, members that left and elections without a leader are forgotten after this time.
   * It must be longer than any partition that should heal by itself.
   */
  readonly forgetMs: number;
}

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
};
