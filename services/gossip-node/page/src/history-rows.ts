/** The rows of a history, in the words of `herald history`. */
import type { ElectionHistory, LeadershipEnd } from './contract.ts';

export interface HistoryRow {
  readonly epoch: string;
  readonly leader: string;
  readonly from: string;
  readonly to: string;
  readonly gap: string;
  readonly cause: string;
}

/** Newest first. Times are in UTC. */
export function historyRows({ leaderships, problem }: ElectionHistory): readonly HistoryRow[] {
  const hasLineages = leaderships.some(({ lineage }) => lineage > 0);
  // An answer that could not be renewed does not show that its last leader still leads.
  const open = problem === undefined ? 'now' : 'unknown';
  return leaderships.toReversed().map(({ beganMs, end, epoch, leaderId, lineage }, index) => ({
    epoch: hasLineages ? `${lineage}:${epoch}` : epoch,
    leader: leaderId ?? 'unknown',
    from: beganMs === undefined ? 'unknown' : formatMoment(beganMs),
    to: end === undefined ? open : formatEnd(end, beganMs),
    gap: end === undefined ? '' : formatGap(end, index === 0),
    cause: end?.summary ?? '',
  }));
}

function formatEnd({ earliestMs, latestMs }: LeadershipEnd, beganMs: number | undefined): string {
  if (earliestMs === undefined) return `before ${formatMoment(latestMs, beganMs)}`;
  const moment = formatMoment(earliestMs, beganMs);
  return earliestMs === latestMs ? moment : `after ${moment}`;
}

function formatGap({ gap }: LeadershipEnd, isLast: boolean): string {
  if (gap === undefined) return 'unknown';
  const [min, max] = [formatGapSpan(gap.minMs), formatGapSpan(gap.maxMs)];
  const span = min === max ? max : gap.minMs === 0 ? `up to ${max}` : `${min} to ${max}`;
  return isLast ? `${span} so far` : span;
}

/** Rounds as the command does, unlike the rest of the page, so that both show the same figure. */
function formatGapSpan(ms: number): string {
  if (ms < 1) return `${ms.toFixed(1)} ms`;
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 60_000) return `${(ms / 1_000).toFixed(1)} s`;
  if (ms < 3_600_000) return `${Math.round(ms / 60_000)} min`;
  if (ms < 172_800_000) return `${(ms / 3_600_000).toFixed(1)} h`;
  return `${Math.round(ms / 86_400_000)} days`;
}

/** `2027-03-01 03:00:00`, or only the time of day if the date is that of `besideMs`. */
function formatMoment(ms: number, besideMs?: number): string {
  // `toJSON` returns null for a time out of range, where `toISOString` would throw and stop the page.
  const partsOf = (timeMs: number): readonly string[] =>
    (new Date(timeMs).toJSON() as string | null)?.split(/[T.]/) ?? ['unknown'];
  const [date = '', time = ''] = partsOf(ms);
  return besideMs !== undefined && partsOf(besideMs)[0] === date ? time : `${date} ${time}`;
}
