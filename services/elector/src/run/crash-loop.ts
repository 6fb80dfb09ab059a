/**
 * `--restart`: a command that keeps failing soon after its start is started less and less often. Its elector stays out
 * of the election during each pause, so that a healthy standby never waits for it.
 */
import type { Candidacy } from '../candidacy.ts';
import { pace } from '../config.ts';
import { ElectorError } from '../errors.ts';
import type { Clock } from '../time/clock.ts';

const firstPauseMs = 1_000;
const pauseMsMax = 30_000;
/**
 * A run of this length is no crash loop, because it limits the rate of starts by itself. It may be meant to end with a
 * code other than 0, as under `timeout 5`, and a pause would then stop its work for most of the time.
 */
const provenMs = 2_000;

export class CrashLoop {
  readonly #clock: Pick<Clock, 'nowMs' | 'sleep'>;
  #failureCount = 0;

  constructor(clock: Pick<Clock, 'nowMs' | 'sleep'>) {
    this.#clock = clock;
  }

  /** Counts a run that has just ended. A single failure is no loop, and gets no pause. */
  pauseAfter({ begunMs, hasFailed }: { begunMs: number; hasFailed: boolean }): number {
    if (!hasFailed || this.#clock.nowMs() - begunMs >= provenMs) this.#failureCount = 0;
    if (hasFailed) this.#failureCount++;
    if (this.#failureCount < 2) return 0;
    return Math.min(firstPauseMs * 2 ** (this.#failureCount - 2), pauseMsMax);
  }

  /** Resolves when the command may start again. */
  async stayOut(
    candidacy: Pick<Candidacy, 'reportHealth'>,
    { exitCode, pauseMs }: { exitCode: number; pauseMs: number },
    stopping: AbortSignal,
  ): Promise<void> {
    // A command that ends on standby would otherwise restart in a busy loop.
    if (pauseMs === 0) return this.#clock.sleep(pace.rejoinMs, stopping);
    const text = `its command is crash-looping (exit code ${exitCode}), so it pauses for ${pauseMs / 1_000} s`;
    candidacy.reportHealth(new ElectorError('UNHEALTHY', text), 'crash-loop');
    await this.#clock.sleep(pauseMs, stopping);
    if (!stopping.aborted) candidacy.reportHealth(undefined, 'crash-loop');
  }
}
