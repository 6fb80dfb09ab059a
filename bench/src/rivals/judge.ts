/** Computes the cost of one event from the history of the replicas and the caller. */
import { backlogOf, type BacklogCost } from '../backlog-cost.ts';
import { sum } from '../figures.ts';
import { findOverlaps } from '../overlaps.ts';

/** Times come from the monotonic clock that all processes share. */
export type Entry = { readonly atMs: number } & (
  | { readonly is: 'sent'; readonly id: string }
  | { readonly is: 'succeeded'; readonly id: string }
  | { readonly is: 'failed'; readonly id: string; readonly reason: string }
  | { readonly is: 'ran'; readonly id: string; readonly host: string }
  | { readonly is: 'accepts'; readonly host: string }
  | { readonly is: 'store-back' }
  | { readonly is: 'connections'; readonly count: number }
);

export interface Trial {
  readonly beginMs: number;
  readonly endMs: number;
  /** The replica that led at the beginning. */
  readonly leader: string;
}

export interface Outcome {
  /** The sum of all interruptions, or else the longest time between two successful calls. */
  readonly outageMs: number;
  readonly failed: number;
  readonly reasons: readonly string[];
  readonly ranTwice: number;
  /** For how long two replicas would have accepted a call. */
  readonly overlapMs: number;
  /** Calls that the former leader ran during another replica's term. */
  readonly lateCalls: number;
  /** From the store's return to the end of the longest interruption, if there were both. */
  readonly returnMs: number | undefined;
  /** The longest time between the starts of two calls. It shows whether the machine was too busy. */
  readonly callerPauseMs: number;
  /** Only for a busy caller, and if a successor has started. */
  readonly backlog?: BacklogCost;
}

interface Span {
  readonly startMs: number;
  endMs: number;
}

type Term = Span & { readonly host: string };

/** Calls or a term count as interrupted after ten missing ticks. */
export const interruptionMs = 500;

const lengthOf = ({ startMs, endMs }: Span): number => endMs - startMs;

export function judge(history: readonly Entry[], { beginMs, endMs, leader }: Trial): Outcome {
  const since = history.filter(({ atMs }) => atMs >= beginMs).sort((a, b) => a.atMs - b.atMs);
  const during = since.filter(({ atMs }) => atMs <= endMs);
  const timesOf = (kind: Entry['is']) => only(during, kind).map(({ atMs }) => atMs);

  const gaps = gapsBetween([beginMs, ...timesOf('succeeded'), endMs]);
  const interruptions = gaps.filter((gap) => lengthOf(gap) > interruptionMs);
  const [longest] = interruptions.toSorted((a, b) => lengthOf(b) - lengthOf(a));
  const [backMs] = timesOf('store-back');

  // A call of this trial may fail after its end.
  const sentAt = new Map(only(since, 'sent').map(({ atMs, id }) => [id, atMs]));
  const failed = only(since, 'failed').filter(({ id }) => (sentAt.get(id) ?? 0) <= endMs);

  const ran = only(during, 'ran');
  const terms = termsOf(during);
  const otherLeadsAt = (atMs: number): boolean =>
    terms.some((term) => term.host !== leader && term.startMs < atMs && atMs < term.endMs);
  const successor = terms.find(({ host }) => host !== leader);
  const peaks = only(during, 'connections').map(({ count }) => count);
  const answered = only(since, 'succeeded').map(({ atMs, id }) => {
    return { sentMs: sentAt.get(id) ?? beginMs, endMs: atMs };
  });
  return {
    ...(successor &&
      peaks.length > 0 && { backlog: backlogOf(answered, successor.startMs, Math.max(...peaks)) }),
    outageMs: Math.max(...gaps.map(lengthOf), sum(interruptions.map(lengthOf))),
    failed: failed.length,
    reasons: [...new Set(failed.map(({ reason }) => reason))],
    ranTwice: ran.length - new Set(ran.map(({ id }) => id)).size,
    overlapMs: sum(findOverlaps(terms).map(({ forMs }) => forMs)),
    lateCalls: ran.filter(({ host, atMs }) => host === leader && otherLeadsAt(atMs)).length,
    returnMs: longest && backMs !== undefined ? Math.max(0, longest.endMs - backMs) : undefined,
    callerPauseMs: Math.max(0, ...gapsBetween(timesOf('sent')).map(lengthOf)),
  };
}

function only<Kind extends Entry['is']>(entries: readonly Entry[], kind: Kind) {
  return entries.filter((entry): entry is Extract<Entry, { is: Kind }> => entry.is === kind);
}

function gapsBetween(times: readonly number[]): Span[] {
  return times.slice(1).map((endMs, index) => ({ startMs: times[index] ?? endMs, endMs }));
}

/** A term is an uninterrupted series of ticks at which one replica would have accepted a call. */
function termsOf(entries: readonly Entry[]): Term[] {
  const terms: Term[] = [];
  for (const { host, atMs } of only(entries, 'accepts')) {
    const term = terms.findLast((each) => each.host === host);
    if (term && atMs - term.endMs < interruptionMs) term.endMs = atMs;
    else terms.push({ host, startMs: atMs, endMs: atMs });
  }
  return terms;
}
