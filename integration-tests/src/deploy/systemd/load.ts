/** Twenty calls a second while something happens to the service. */
import { eventually } from '@herald/testbed';

const everyMs = 50;

export interface LoadResult {
  readonly calls: number;
  /** The failed calls, each with its start by `performance.now()`. */
  readonly failed: readonly { readonly beganMs: number; readonly why: string }[];
  /** The longest time in which no leader answered. */
  readonly gapMs: number;
}

/** Calls `url` from before the event until a call succeeds that began after it. */
export async function underLoad(url: string, event: () => Promise<void>): Promise<LoadResult> {
  const calls: Promise<void>[] = [];
  const failed: LoadResult['failed'][number][] = [];
  let answeredMs: number | undefined;
  let newestBeganMs = 0;
  let gapMs = 0;
  const call = async (): Promise<void> => {
    const beganMs = performance.now();
    try {
      const response = await fetch(url, { method: 'POST', signal: AbortSignal.timeout(30_000) });
      await response.text();
      if (!response.ok) throw new Error(`status ${response.status}`);
      const nowMs = performance.now();
      gapMs = Math.max(gapMs, nowMs - (answeredMs ?? nowMs));
      answeredMs = nowMs;
      newestBeganMs = Math.max(newestBeganMs, beganMs);
    } catch (error) {
      failed.push({ beganMs, why: String(error) });
    }
  };
  const timer = setInterval(() => calls.push(call()), everyMs);
  try {
    await eventually('an answer before the event', () => answeredMs);
    await event();
    const endMs = performance.now();
    await eventually('an answer after the event', () => newestBeganMs > endMs);
  } finally {
    clearInterval(timer);
    await Promise.all(calls);
  }
  return { calls: calls.length, failed, gapMs };
}
