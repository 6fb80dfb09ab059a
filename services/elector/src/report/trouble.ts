/**
 * Tracks the current problem for `Status` and the log. Retries repeat an error many times, so each
 * kind is logged once, and so is the recovery. Logging of a problem that comes and goes is
 * rate-limited.
 */
import { LogThrottle } from '@herald/member';
import type { LeaseClock } from '@herald/member';
import type { Logger } from '@herald/program/log';
import { describeTrouble, isElectorError } from '../errors.ts';

export class TroubleLog {
  readonly #activity: string;
  readonly #logger: Logger;
  readonly #throttle: LogThrottle;
  /** Codes of the present trouble, and whether they were logged. */
  readonly #present = new Map<string, boolean>();
  #text = '';

  /** @param activity What is being attempted: "trouble while …". */
  constructor(activity: string, logger: Logger, clock: LeaseClock) {
    this.#activity = activity;
    this.#logger = logger;
    this.#throttle = new LogThrottle(() => clock.nowMs());
  }

  /** The last trouble; empty when all is well. */
  get text(): string {
    return this.#text;
  }

  report(error: unknown): void {
    const code = isElectorError(error) ? error.code : 'INTERNAL';
    this.#text = describeTrouble(error);
    const wasLogged = this.#present.get(code) === true;
    const isWorthLogging = !wasLogged && this.#throttle.admit(code) !== undefined;
    this.#present.set(code, wasLogged || isWorthLogging);
    // Any other error is a bug in Herald, and only then is the stack useful.
    const isOurFault = code === 'INTERNAL';
    const level = !isWorthLogging ? 'debug' : isOurFault ? 'error' : 'warn';
    const fields = { code, trouble: this.#text, ...(isOurFault && { err: error }) };
    this.#logger[level](fields, `trouble while ${this.#activity}`);
  }

  clear(): void {
    const wasLogged = [...this.#present.values()].includes(true);
    this.#present.clear();
    this.#text = '';
    if (wasLogged) this.#logger.info(`no more trouble while ${this.#activity}`);
  }
}
