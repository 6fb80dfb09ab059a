/**
 * The clock of one simulated process. It drifts, can be paused and killed, and detects a loop that
 * never yields.
 */
import { BrokenPromise, type VirtualTime } from '@herald/simulator';
import { ElectorClock } from '#src/time/clock';

export interface ClockErrors {
  /** The rate of the monotonic clock; 1 is exact. */
  readonly rate: number;
  /** What the monotonic clock shows when the simulation begins. */
  readonly originMs: number;
  /** By how much the time of day is wrong. */
  readonly dayErrorMs: number;
}

/** The time of day runs fast, so that a job of each minute is due every twelve seconds. */
export const daySpeed = 5;
const firstDayMs = Date.UTC(2030, 0, 1);
/**
 * This many readings of the clock without yielding count as an endless loop. A normal pass over
 * three elections needs a few hundred.
 */
const readingsPerStepMax = 20_000;

export class VirtualProcess extends ElectorClock {
  /** For how long the program blocks the process whenever the elector lets its callbacks run. */
  workMs = 0;
  readonly #time: VirtualTime;
  readonly #errors: ClockErrors;
  readonly #report: (broken: Error) => void;
  #isDead = false;
  #dayStepMs = 0;
  #beforeStepMs = 0;
  #wakesAtMs = -Infinity;
  #areTimersLate = false;
  #readings = { step: 0, count: 0 };

  constructor(time: VirtualTime, errors: ClockErrors, report: (broken: Error) => void) {
    super();
    this.#time = time;
    this.#errors = errors;
    this.#report = report;
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  get isRunning(): boolean {
    return !this.#isDead && this.#wakesAtMs <= this.#time.nowMs;
  }

  nowMs(): number {
    const { nowMs, steps } = this.#time;
    if (this.#readings.step !== steps) this.#readings = { step: steps, count: 0 };
    if (++this.#readings.count > readingsPerStepMax) {
      const broken = new BrokenPromise('BOUND', 'a loop never yields to the event loop');
      this.#report(broken);
      throw broken;
    }
    return this.#errors.originMs + nowMs * this.#errors.rate;
  }

  dayMs(): number {
    return Math.floor(
      firstDayMs + this.#time.nowMs * daySpeed + this.#errors.dayErrorMs + this.#dayStepMs,
    );
  }

  get dayErrorMs(): number {
    return this.#errors.dayErrorMs + this.#dayStepMs;
  }

  /** The latest time of day that this clock has shown. */
  get latestDayMs(): number {
    return Math.max(this.#beforeStepMs, this.dayMs());
  }

  /** Sets the time of day forwards or back. */
  stepDay(byMs: number): void {
    this.#beforeStepMs = this.latestDayMs;
    this.#dayStepMs += byMs;
  }

  /** As in Node, a timer takes a millisecond at least, and a turn of the event loop takes some time. */
  startTimer(delayMs: number, then: () => void): () => void {
    const virtualMs = delayMs <= 0 ? 0.05 : Math.max(1, delayMs) / this.#errors.rate;
    return this.#enqueue(virtualMs, then, true);
  }

  override afterPromises(): Promise<void> {
    this.pause(this.workMs, true);
    return this.sleep(0);
  }

  /** Delivers an event from outside the process. */
  receive(delayMs: number, then: () => void): void {
    this.#enqueue(delayMs, then, false);
  }

  /** The virtual time at which this clock shows that reading. */
  virtualMs(readingMs: number): number {
    return (readingMs - this.#errors.originMs) / this.#errors.rate;
  }

  /**
   * @param areTimersLate If true, the process handles the input that arrived during the pause
   *   before its timers.
   */
  pause(forMs: number, areTimersLate = false): void {
    this.#wakesAtMs = Math.max(this.#wakesAtMs, this.#time.nowMs + forMs);
    this.#areTimersLate = areTimersLate;
  }

  kill(): void {
    this.#isDead = true;
  }

  #enqueue(delayMs: number, then: () => void, isTimer: boolean): () => void {
    const fire = (): void => {
      if (this.#isDead) return;
      const leftMs = this.#wakesAtMs - this.#time.nowMs;
      if (leftMs <= 0) then();
      else cancel = this.#time.after(leftMs + (isTimer === this.#areTimersLate ? 0.2 : 0.1), fire);
    };
    let cancel = this.#time.after(delayMs, fire);
    return () => cancel();
  }
}
