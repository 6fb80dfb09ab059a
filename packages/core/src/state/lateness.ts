/**
 * Measures how late this member handles its inputs. Its timer waits in the same queue as incoming
 * frames, so the frames are as late as the timer. A late member uses the measurement to avoid
 * mistaking its own slowness for the silence of others (Dadgar, Phillips, Currey, "Lifeguard: Local
 * Health Awareness for More Accurate Failure Detection", 2018).
 */

/** Lateness fluctuates, so the worst value within this window is used. */
const windowMs = 2000;

/**
 * A member counts as busy if it handles its inputs later than this. Timer jitter and garbage
 * collection usually cause shorter delays.
 */
const busyThresholdMs = 60;

export class Lateness {
  #lastInputAtMs: number;
  #worstMs = 0;
  #worstAtMs = -Infinity;
  /** The due time of the earliest `wake` input that is still outstanding. */
  #wakeDueMs = Infinity;

  constructor(nowMs: number) {
    this.#lastInputAtMs = nowMs;
  }

  /** Returns a lower bound on how late this input is. */
  inputArrived(isWake: boolean, nowMs: number): number {
    const dueMs = isWake ? this.#wakeDueMs : Math.max(this.#wakeDueMs, this.#lastInputAtMs);
    this.#lastInputAtMs = nowMs;
    if (isWake) this.#wakeDueMs = Infinity;
    const lateMs = Math.max(0, nowMs - dueMs);
    if (lateMs >= this.#worstMs || nowMs - this.#worstAtMs > windowMs) {
      this.#worstMs = lateMs;
      this.#worstAtMs = nowMs;
    }
    return lateMs;
  }

  /** Records when the next wake is due. If a wake is already overdue, its due time is kept. */
  inputHandled(nextWakeMs: number, nowMs: number): void {
    if (this.#wakeDueMs > nowMs) this.#wakeDueMs = Math.max(nextWakeMs, nowMs);
  }

  /** The worst lateness of the last two seconds, in milliseconds. */
  ms(nowMs: number): number {
    return nowMs - this.#worstAtMs > windowMs ? 0 : this.#worstMs;
  }

  /** Whether this member is so overloaded that a timeout may be its own fault rather than the peer's. */
  isBusy(nowMs: number): boolean {
    return this.ms(nowMs) > busyThresholdMs;
  }

  /**
   * Whether the current input may have waited in this member's queue. Unlike `isBusy`, this is also true during a
   * long backlog of quick inputs, before the overdue timer has fired.
   */
  isBehind(nowMs: number): boolean {
    return this.isBusy(nowMs) || nowMs - this.#wakeDueMs > busyThresholdMs;
  }
}
