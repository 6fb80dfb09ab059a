/**
 * Scores the silence of one link (Hayashibara, Défago, Yared, Katayama, "The φ Accrual Failure Detector", 2004). The
 * gaps between heartbeats are taken to be normally distributed, and phi is −log10 of the probability that a living peer
 * stays silent for this long. Phi decides only when a port is checked (P14.6), so a wrong score does little harm. A
 * fixed limit would cause many needless checks on links with jitter.
 */

/**
 * A steady link counts as silent if its heartbeat is this late. A busy machine or network usually
 * causes less delay.
 */
export const beatLateMs = 1000;

/**
 * The most irregular link may be silent this many times as long as a steady one. More would break the 15 s of P14.1.
 */
const thresholdFactorMax = 2;

/** A link counts as silent from a phi of 8, which is this many standard deviations above the mean. */
const silentDeviations = 5.612;

/**
 * At the default `beatMs`, the samples cover two and a half minutes. More samples remember rare
 * delays for longer, but also detect a failure late for longer after a single stall.
 */
const samplesMax = 50;

export class PhiAccrual {
  readonly #beatMs: number;
  readonly #samplesMs: number[] = [];
  /** The time that the gaps have covered since a sample was last due. */
  #unsampledMs = 0;
  #meanMs: number;
  /** The time from the mean gap until the link counts as silent. */
  #marginMs = beatLateMs;

  constructor(beatMs: number) {
    this.#beatMs = beatMs;
    this.#meanMs = beatMs;
  }

  /** The silence at which phi reaches 8. At the default `beatMs`, it is between 4 and 8 s. */
  get silentAfterMs(): number {
    return this.#meanMs + this.#marginMs;
  }

  /**
   * Records the time between two frames. The paper samples every gap, but here any frame replaces a heartbeat, so a gap
   * below `beatMs` shows only how much the peer had to send. It counts as a punctual heartbeat, and a link yields one
   * sample per `beatMs` however busy it is. So traffic that starts or stops does not change the score.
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

  /** The bounds apply to the distribution, so that phi is 8 whenever a link becomes silent. */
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
