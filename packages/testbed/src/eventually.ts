/** Waits for a condition, with a deadline whose error names what did not happen. */
import { setTimeout as delay } from 'node:timers/promises';
import { TestbedError } from './testbed-error.ts';

/**
 * The default timeout. It is long, because a machine that is busy with builds can need more than
 * ten seconds to start three processes. A passing test never waits for it. The mutation
 * test shortens it for a test that it expects to fail.
 */
export const patienceMs = Number(process.env['TESTBED_PATIENCE_MS'] ?? 60_000);
const firstPollMs = 10;
const lastPollMs = 100;
const errorsShownMax = 10;

export interface WaitLimits {
  /** Default: a minute. */
  readonly timeoutMs?: number;
  /**
   * Default: 10 ms at first, growing to 100 ms, because each probe takes CPU from the work that is
   * awaited.
   */
  readonly pollMs?: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Resolves with the first value of `probe` that is neither undefined nor false.
 *
 * @param what Ends the sentence "timed out waiting for …".
 * @param probe Passes each error that it tolerates to `note`, as in `ask().catch(note)`, so that a
 *   timeout can report it.
 * @throws TestbedError `timeout`, and whatever `probe` throws.
 */
export async function eventually<T>(
  what: string,
  probe: (
    note: (error: unknown) => undefined,
  ) => Promise<T | undefined | false> | T | undefined | false,
  { timeoutMs = patienceMs, pollMs, signal }: WaitLimits = {},
): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  const counts = new Map<string, number>();
  const note = (error: unknown): undefined => {
    const text = describe(error);
    counts.set(text, (counts.get(text) ?? 0) + 1);
  };
  for (
    let nextMs = pollMs ?? firstPollMs;
    ;
    nextMs = pollMs ?? Math.min(1.2 * nextMs, lastPollMs)
  ) {
    signal?.throwIfAborted();
    const value = await probe(note);
    if (value !== undefined && value !== false) return value;
    if (performance.now() >= deadlineMs) {
      const seen = [...counts]
        .slice(-errorsShownMax)
        .map(([text, count]) => `\n  ${count} x ${text}`);
      const message = `timed out after ${timeoutMs} ms waiting for ${what}${seen.join('')}`;
      throw new TestbedError('timeout', message);
    }
    await delay(nextMs, undefined, { signal });
  }
}

/** `fetch` and others name the reason only in the cause. */
function describe(error: unknown): string {
  const cause = error instanceof Error ? error.cause : undefined;
  return cause instanceof Error ? `${String(error)} (${cause.message})` : String(error);
}
