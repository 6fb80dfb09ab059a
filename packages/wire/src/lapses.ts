/**
 * Tells a program that has no logger when a protection has given up. Without this, the lack would
 * show only in the crash that the protection was meant for.
 */

/** Thirty times the limit for a write to the state folder, or for a health check. */
const patienceMsDefault = 30_000;

export class Lapses {
  readonly #warn: (field: string, text: string) => void;
  readonly #patienceMs: number;
  readonly #reported = new Set<string>();
  #isClosed = false;

  constructor(warn: (field: string, text: string) => void, patienceMs = patienceMsDefault) {
    this.#warn = warn;
    this.#patienceMs = patienceMs;
  }

  /**
   * Warns once for each topic.
   *
   * @param field The option that asked for the protection.
   */
  report(field: string, text: string, topic = field): void {
    if (this.#isClosed || this.#reported.has(topic)) return;
    this.#reported.add(topic);
    this.#warn(field, text);
  }

  /**
   * For trouble that may pass by itself: looks again later, and warns only if it is still there.
   * Call it when the trouble begins. The timer does not keep the process alive.
   *
   * @param problem Returns the warning, or undefined if the trouble has passed.
   */
  reportIfLasting(
    field: string,
    problem: () => string | undefined,
    { topic = field, patienceMs = this.#patienceMs } = {},
  ): void {
    setTimeout(() => {
      const text = problem();
      if (text !== undefined) this.report(field, text, topic);
    }, patienceMs).unref();
  }

  /** Ends the warnings. A last write may still fail, because the program has removed its folder. */
  close(): void {
    this.#isClosed = true;
  }
}
