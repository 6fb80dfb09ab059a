/** The table of an election's leaderships. */
import { formatMoment, formatSpan } from '@herald/base';
import { formatCause } from './cause.ts';

/** The columns, from left to right. */
export const historyTitles = {
  epoch: 'Epoch',
  leader: 'Leader',
  from: 'From (UTC)',
  to: 'To',
  gap: 'Then no leader',
  cause: 'Why it ended',
} as const;

export type HistoryRow = Readonly<Record<keyof typeof historyTitles, string>>;

/** Times are in milliseconds since 1970. Optional fields are undefined if their value is unknown. */
export interface HistoryEntry {
  readonly lineage: number;
  readonly epoch: bigint | string;
  readonly leaderId?: string | undefined;
  readonly beganMs?: number | undefined;
  /** Absent while the leader's key is in etcd. */
  readonly end?: End | undefined;
}

interface End {
  /** The cause, which can contain a user's text. Empty until the entry has settled. */
  readonly summary: string;
  /** The leadership ended between these two times. */
  readonly earliestMs?: number | undefined;
  readonly latestMs: number;
  /** For how long the election then had no leader. */
  readonly gap?: { readonly minMs: number; readonly maxMs: number } | undefined;
}

/**
 * @param leaderships Oldest first. The rows have the same order.
 * @param openEnd The text of the "To" column for a leadership without a recorded end.
 */
export function historyRows(
  leaderships: readonly HistoryEntry[],
  openEnd: string,
): readonly HistoryRow[] {
  // The epochs alone show the order, unless they have begun again.
  const hasLineages = leaderships.some(
    ({ epoch }, index) => BigInt(epoch) <= BigInt(leaderships[index - 1]?.epoch ?? -1),
  );
  return leaderships.map(({ beganMs, end, epoch, leaderId, lineage }, index) => ({
    epoch: hasLineages ? `${lineage}:${epoch}` : String(epoch),
    leader: leaderId ?? 'unknown',
    from: beganMs !== undefined ? formatMoment(beganMs) : end?.summary ? 'unknown' : '',
    to: end === undefined ? openEnd : formatEnd(end, beganMs),
    gap: end === undefined ? '' : formatGap(end, index === leaderships.length - 1),
    cause: end === undefined ? '' : formatCause(end.summary),
  }));
}

function formatEnd({ earliestMs, latestMs, summary }: End, beganMs: number | undefined): string {
  if (summary === '') return '';
  if (earliestMs === undefined) {
    return `before ${formatMoment(Math.ceil(latestMs / 1_000) * 1_000, beganMs)}`;
  }
  const moment = formatMoment(earliestMs, beganMs);
  return earliestMs === latestMs ? moment : `after ${moment}`;
}

function formatGap({ gap }: End, isLast: boolean): string {
  if (gap === undefined) return '';
  const range = formatRange(gap.minMs, gap.maxMs);
  return isLast ? `${range} so far` : range;
}

function formatRange(minMs: number, maxMs: number): string {
  if (formatSpan(minMs) === formatSpan(maxMs)) return formatSpan(maxMs);
  const max = formatSpan(maxMs, 'up');
  return minMs === 0 ? `up to ${max}` : `${formatSpan(minMs, 'down')} to ${max}`;
}
