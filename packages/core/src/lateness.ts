/**
 * Measures how late this member handles its inputs. Its timer waits in the same queue as incoming
 * frames, so the timer's delay is also theirs. A late member uses this to avoid mistaking its own
 * slowness for the silence of others (Dadgar, Phillips, Currey, "Lifeguard: Local Health Awareness
 * for More Accurate Failure Detection", 2018).
 */

/** Lateness fluctuates, so the worst value within this window is used. */
const worstOfMs = 2000;

/**
 * A member that is later than this is busy. Timer jitter and garbage collection usually take less.
 */
const busyMs = 60;

export class Lateness {
  #lastMs: number;
  #worstMs = 0;
  #worstAtMs = -Infinity;
  /** The due time of the earliest wake that was requested and has not arrived. */
  #wakeDueMs = Infinity;

  constructor(nowMs: number) {
    this.#lastMs = nowMs;
  }

  /** Returns a lower bound on how late this input is. */
  inputArrived(isWake: boolean, nowMs: number): number {
    const dueMs = isWake ? this.#wakeDueMs : Math.max(this.#wakeDueMs, this.#lastMs);
    this.#lastMs = nowMs;
    if (isWake) this.#wakeDueMs = Infinity;
    const lateMs = Math.max(0, nowMs - dueMs);
    if (lateMs >= this.#worstMs || nowMs - this.#worstAtMs > worstOfMs) {
      this.#worstMs = lateMs;
      this.#worstAtMs = nowMs;
    }
    return lateMs;
  }

  /** Records when the next wake is due. An overdue wake stays overdue. */
  inputHandled(nextWakeMs: number, nowMs: number): void {
    if (this.#wakeDueMs > nowMs) this.#wakeDueMs = Math.max(nextWakeMs, nowMs);
  }

  /** The worst lateness of the last two seconds, in milliseconds. */
  ms(nowMs: number): number {
    return nowMs - this.#worstAtMs > worstOfMs ? 0 : this.#worstMs;
  }

  /** Whether this member is too busy to distinguish the slowness of others from its own. */
  isBusy(nowMs: number): boolean {
    return this.ms(nowMs) > busyMs;
  }
}
