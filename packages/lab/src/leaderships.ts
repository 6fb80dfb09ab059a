/**
 * Which elector led when, according to the electors' logs. "One leader at a time" and the clients'
 * answers are checked against this.
 */
import type { LogLine } from '@herald/testbed';

/** One elector's time as leader, on the machine's monotonic clock. */
export interface ObservedLeadership {
  readonly electorId: string;
  readonly epoch: bigint;
  readonly startMs: number;
  /** Undefined while it lasts. */
  readonly endMs: number | undefined;
}

/** The number of leaderships that are kept, because a lab may stay up for days. */
const keptMax = 512;

export class Leaderships {
  #all: ObservedLeadership[] = [];

  /** All leaderships, in the order in which the electors reported them. */
  get all(): readonly ObservedLeadership[] {
    return this.#all;
  }

  /** The leadership with the highest epoch, unless it has ended. */
  current(): ObservedLeadership | undefined {
    const [newest] = this.#all.toSorted((a, b) => Number(b.epoch - a.epoch));
    return newest?.endMs === undefined ? newest : undefined;
  }

  /** Reads one line of an elector's log. The lines of each elector arrive in order. */
  read(electorId: string, { epoch, leaderUntilMs, monotonicMs = NaN, msg }: LogLine): void {
    if (msg === 'leadership started') this.started(electorId, BigInt(String(epoch)), monotonicMs);
    if (msg !== 'leadership ended') return;
    // A frozen elector logs the end late, but its leadership ended no later than its lease did.
    this.ended(electorId, Math.min(monotonicMs, Number(leaderUntilMs)), BigInt(String(epoch)));
  }

  started(electorId: string, epoch: bigint, startMs: number): void {
    this.#all.push({ electorId, epoch, startMs, endMs: undefined });
    if (this.#all.length > keptMax) this.#all.shift();
  }

  /**
   * Ends a leadership. Without an epoch it ends any leadership of that elector, because its process
   * has ended.
   */
  ended(electorId: string, endMs: number, epoch?: bigint): void {
    this.#all = this.#all.map((each) => {
      const isMeant = each.electorId === electorId && (epoch ?? each.epoch) === each.epoch;
      return isMeant && each.endMs === undefined ? { ...each, endMs } : each;
    });
  }

  /** Pairs that led at the same time: none, if Herald keeps its first promise. */
  overlaps(): readonly (readonly [ObservedLeadership, ObservedLeadership])[] {
    return this.#all.flatMap((one, index) =>
      this.#all
        .slice(index + 1)
        .filter(
          (other) =>
            one.startMs < (other.endMs ?? Infinity) && other.startMs < (one.endMs ?? Infinity),
        )
        .map((other) => [one, other] as const),
    );
  }

  /** Whether that elector led under that epoch at some moment between `fromMs` and `toMs`. */
  led(electorId: string, epoch: bigint, fromMs: number, toMs: number): boolean {
    return this.#all.some(
      (each) =>
        each.electorId === electorId &&
        each.epoch === epoch &&
        each.startMs <= toMs &&
        (each.endMs ?? Infinity) >= fromMs,
    );
  }
}
