/** Judges a day by the records of the callers and the service. Herald's own reports play no part. */
import { findOverlaps } from '@herald/bench';
import { callLimitMs, type Activity, type Entry } from './programs/journal.ts';

export interface Span extends Activity {
  readonly startMs: number;
  /** Undefined if its process recorded no end. */
  readonly endMs?: number | undefined;
  readonly reason?: string | undefined;
}

/** The time in which a copy was being stopped, or was asked to step down. */
export interface StopRequest {
  readonly copy: string;
  readonly startMs: number;
  readonly endMs: number;
}

export interface Violation {
  readonly atMs: number;
  readonly text: string;
}

export interface Verdict {
  readonly check: string;
  /** Empty if the check holds. */
  readonly violations: readonly Violation[];
}

/** Pairs each beginning with its end, in the order of the beginnings. */
export function toSpans(entries: readonly Entry[]): Span[] {
  const keyOf = ({ kind, id, by, epoch }: Activity): string => [kind, id, by, epoch].join(' ');
  const ends = new Map(
    entries.filter(({ msg }) => msg === 'ended').map((end) => [keyOf(end), end]),
  );
  return entries
    .filter(({ msg }) => msg === 'began')
    .map((start) => {
      const end = ends.get(keyOf(start));
      return { ...start, startMs: start.atMs, endMs: end?.atMs, reason: end?.reason };
    })
    .sort((a, b) => a.startMs - b.startMs);
}

export function judge(spans: readonly Span[], requests: readonly StopRequest[]): Verdict[] {
  const all = (wanted: Span['kind']): Span[] => spans.filter(({ kind }) => kind === wanted);
  const [calls, work] = [all('call'), all('work')];
  return [
    { check: 'no POST fails', violations: failedCalls(calls, work) },
    { check: 'no POST runs twice', violations: repeatedWork(work) },
    {
      check: `no POST outlasts its limit of ${callLimitMs / 1_000} s`,
      violations: lateCalls(calls),
    },
    { check: 'no work is cut', violations: cutWork(work) },
    { check: 'no work overlaps', violations: overlappingWork(work) },
    { check: 'no leadership ends unasked', violations: unaskedEnds(all('leadership'), requests) },
  ];
}

/** The checks of a day with crontabs. */
export function judgeCrontabs(spans: readonly Span[]): Verdict[] {
  const lines = spans.filter(({ kind }) => kind === 'cron line');
  const runs = spans.filter(({ kind }) => kind === 'run');
  return [
    { check: 'no cron line fails or sends mail', violations: cutWork(lines) },
    { check: 'no due time runs twice', violations: repeatedWork(runs) },
    { check: 'no due time is missed', violations: missedRuns(lines, runs) },
  ];
}

/** At boot, a machine whose clock is behind may ask for the minute before the first run. That one is skipped. */
function missedRuns(lines: readonly Span[], runs: readonly Span[]): Violation[] {
  const ran = runs.map(({ id }) => id).sort();
  const [first = ''] = ran;
  return lines
    .filter(({ id }) => id >= first && !ran.includes(id))
    .flatMap((line) => violation(line, 'no machine ran it'));
}

function failedCalls(calls: readonly Span[], work: readonly Span[]): Violation[] {
  const ran = new Set(work.map(({ id }) => id));
  return calls.flatMap((call) => {
    if (call.reason !== undefined) return violation(call, call.reason);
    return ran.has(call.id) ? [] : violation(call, 'no copy ran it');
  });
}

function repeatedWork(work: readonly Span[]): Violation[] {
  const latest = new Map<string, Span>();
  return work.flatMap((piece) => {
    const earlier = latest.get(piece.id);
    latest.set(piece.id, piece);
    return earlier === undefined ? [] : violation(piece, `had already run on ${earlier.by}`);
  });
}

function lateCalls(calls: readonly Span[]): Violation[] {
  return calls.flatMap((call) => {
    if (call.endMs === undefined) return violation(call, 'never ended');
    const tookMs = Math.ceil(call.endMs - call.startMs);
    return tookMs > callLimitMs ? violation(call, `took ${tookMs} ms`) : [];
  });
}

function cutWork(work: readonly Span[]): Violation[] {
  return work.flatMap((piece) => {
    const reason = piece.endMs === undefined ? 'never ended' : piece.reason;
    return reason === undefined ? [] : violation(piece, reason);
  });
}

/** Only work of the same copy and the same leadership may run side by side. */
function overlappingWork(work: readonly Span[]): Violation[] {
  // Work without an end is reported as cut, so it does not count against all later work.
  return findOverlaps(work.map((piece) => ({ ...piece, endMs: piece.endMs ?? piece.startMs })))
    .filter(({ earlier, later }) => earlier.by !== later.by || earlier.epoch !== later.epoch)
    .filter(({ later }, index, all) => later !== all[index - 1]?.later)
    .map(({ earlier, later }) => violation(later, `began while ${earlier.by} ran ${earlier.id}`));
}

function unaskedEnds(leaderships: readonly Span[], requests: readonly StopRequest[]): Violation[] {
  return leaderships.flatMap((leadership) => {
    const { by, endMs: atMs, reason = 'ended' } = leadership;
    if (atMs === undefined) return violation(leadership, 'ended with its process');
    const wasAsked = requests.some(
      ({ copy, startMs, endMs }) => copy === by && startMs <= atMs && atMs <= endMs,
    );
    return wasAsked ? [] : violation(leadership, reason, atMs);
  });
}

function violation(span: Span, problem: string, atMs = span.startMs): Violation {
  const subject = span.kind === 'call' ? span.id : `${span.id} on ${span.by}`;
  return { atMs, text: `${subject}: ${problem}` };
}
