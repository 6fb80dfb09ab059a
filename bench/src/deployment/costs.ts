/** What a deployment has cost, from the work that the copies reported. */
import type { WorkKind } from './service.ts';

/** One piece, run or call, at one process. */
export interface Span {
  readonly process: number;
  readonly kind: WorkKind;
  readonly id: string;
  readonly beginMs: number;
  /** For work that was cut off: when its process had ended. */
  endMs: number;
  isComplete: boolean;
}

/** Time in which processes worked beside each other. */
export function overlapMs(spans: readonly Span[]): number {
  const edges = spans
    .flatMap(({ process, beginMs, endMs }) => [
      { process, atMs: beginMs, step: 1 },
      { process, atMs: endMs, step: -1 },
    ])
    .sort((a, b) => a.atMs - b.atMs);
  const working = new Map<number, number>();
  let [totalMs, lastMs] = [0, 0];
  for (const { process, atMs, step } of edges) {
    if ([...working.values()].filter((count) => count > 0).length > 1) totalMs += atMs - lastMs;
    working.set(process, (working.get(process) ?? 0) + step);
    lastMs = atMs;
  }
  return totalMs;
}

/** How many were cut off, or done once more. */
export function countSpoiled(spans: readonly Span[]): number {
  const complete = spans.filter(({ isComplete }) => isComplete);
  return spans.length - new Set(complete.map(({ id }) => id)).size;
}

/** From the moment at which a call was sent, or the former leader's work had ended if that was later, until its handler began. */
export function waitMs(call: Span, sentMs: number, spans: readonly Span[]): number {
  const earlier = spans.filter(
    ({ process, endMs }) => process !== call.process && endMs > sentMs && endMs <= call.beginMs,
  );
  return call.beginMs - Math.max(sentMs, ...earlier.map(({ endMs }) => endMs));
}
