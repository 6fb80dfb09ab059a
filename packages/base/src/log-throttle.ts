/** Limits how often events of one kind are logged. Each log line says how many events were suppressed before it. */
import { setNewest } from './oldest.ts';

/** Pause after a logged event. It doubles while events continue, up to the maximum. */
const pause = { firstMs: 10_000, maxMs: 60_000 };
/** Beyond this number the oldest kind is forgotten, so its next event is logged at once. */
const kindsMax = 256;

interface Kind {
  readonly admittedAtMs: number;
  readonly pauseMs: number;
  suppressed: number;
}

export class LogThrottle {
  readonly #nowMs: () => number;
  readonly #kinds = new Map<string, Kind>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /**
   * Returns how many events of this kind were suppressed since the last logged one, or undefined if
   * this one must be suppressed too.
   */
  admit(kind: string): number | undefined {
    const admittedAtMs = this.#nowMs();
    const known = this.#kinds.get(kind);
    const sinceMs = known === undefined ? Infinity : admittedAtMs - known.admittedAtMs;
    if (known !== undefined && sinceMs < known.pauseMs) {
      known.suppressed++;
      return undefined;
    }
    const goesOn = known !== undefined && sinceMs < 2 * known.pauseMs;
    const pauseMs = goesOn ? Math.min(2 * known.pauseMs, pause.maxMs) : pause.firstMs;
    setNewest(this.#kinds, kind, { admittedAtMs, pauseMs, suppressed: 0 }, kindsMax);
    return known?.suppressed ?? 0;
  }
}
