/**
 * Scores the silence of one link (Hayashibara, Défago, Yared, Katayama, "The φ Accrual Failure Detector", 2004). The
 * gaps between heartbeats are taken to be normally distributed, and phi is −log10 of the probability that a living peer
 * stays silent for this long. Phi decides only when a port is checked (P14.6), so a wrong score does little harm. A
 * fixed limit would cause many needless checks on links with jitter.
 */

/**
 * A link without jitter counts as silent if its heartbeat is this late. Delays from a busy machine or network usually
 * stay below this value.
 */
export const beatLateMs = 1000;

/**
 * Jitter raises a link's silence threshold by at most this factor. A larger factor would break rule P14.1, which
 * requires detecting a frozen member within 15 s.
 */
const thresholdFactorMax = 2;

/** Phi reaches its threshold of 8 when the silence is this many standard deviations above the mean gap. */
const silentDeviations = 5.612;

/**
 * The window size: 2.5 minutes at the default `beatMs`. A larger window remembers rare delays for longer, but a
 * single stall then slows failure detection for longer too.
 */
const samplesMax = 50;

export class PhiAccrual {
  readonly #beatMs: number;
  readonly #samplesMs: number[] = [];
  /** The time that has accumulated towards the next sample. One sample is taken per `beatMs`. */
  #unsampledMs = 0;
  #meanMs: number;
  /** How far a gap must exceed the mean before the link counts as silent. */
  #marginMs = beatLateMs;

  constructor(beatMs: number) {
    this.#beatMs = beatMs;
    this.#meanMs = beatMs;
  }

  /** The duration of silence after which phi reaches 8. At the default `beatMs`, it is between 4 and 8 s. */
  get silentAfterMs(): number {
    return this.#meanMs + this.#marginMs;
  }

  /**
   * Records the time between two frames. The paper samples every gap, but here every frame counts as a heartbeat,
   * so short gaps only reflect the amount of traffic. A gap below `beatMs` is therefore rounded up to `beatMs`, and
   * only one sample is taken per `beatMs`. This makes phi independent of the traffic.
   */
  recordGap(gapMs: number): void {
    this.#unsampledMs += gapMs;
    if (this.#unsampledMs < this.#beatMs) return;
    this.#unsampledMs %= this.#beatMs;
    this.#sample(Math.max(gapMs, this.#beatMs));
  }

  phi(silenceMs: number): number {
    return tailScore((silentDeviations * (silenceMs - this.#meanMs)) / this.#marginMs);
  }

  /**
   * Adds a sample and recomputes the mean and the margin. Clamping each separately keeps phi at 8 at `silentAfterMs`.
   */
  #sample(gapMs: number): void {
    const longestMs = thresholdFactorMax * (this.#beatMs + beatLateMs);
    const samples = this.#samplesMs;
    if (samples.length === samplesMax) samples.shift();
    samples.push(Math.min(gapMs, longestMs));
    const meanMs = samples.reduce((sum, ms) => sum + ms, 0) / samples.length;
    const variance = samples.reduce((sum, ms) => sum + (ms - meanMs) ** 2, 0) / samples.length;
    const marginMs = Math.max(silentDeviations * Math.sqrt(variance), beatLateMs);
    this.#meanMs = Math.min(meanMs, longestMs - beatLateMs);
    this.#marginMs = Math.min(marginMs, longestMs - this.#meanMs);
  }
}

/**
 * −log10 of the probability that a standard normal variable exceeds `z`. The probability is
 * approximated to within 0.3 % (Börjesson, Sundberg, 1979), and as a logarithm, because it would
 * underflow after a long silence.
 */
function tailScore(z: number): number {
  const divisor = Math.sqrt(2 * Math.PI) * (0.661 * Math.abs(z) + 0.339 * Math.sqrt(z * z + 5.51));
  const logTail = (-z * z) / 2 - Math.log(divisor);
  return -(z >= 0 ? logTail : Math.log1p(-Math.exp(logTail))) / Math.LN10;
}
