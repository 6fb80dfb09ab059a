/** A history with each form of an end. It matches the timeline of the made-up fleet. */
import type { HistoryEntry } from '@herald/diagnosis/history';
import type { ElectionHistory } from '../contract.ts';

const at = (secondsAgo: number): number => Date.UTC(2026, 0, 1, 12) - secondsAgo * 1_000;

function exactEnd(secondsAgo: number, gapMs: number, summary: string): HistoryEntry['end'] {
  const ms = at(secondsAgo);
  return { summary, earliestMs: ms, latestMs: ms, gap: { minMs: gapMs, maxMs: gapMs } };
}

export function madeUpHistory(election: string): ElectionHistory {
  const stepDown = exactEnd(10_800, 21, 'step-down by alice: <b>kernel</b> update');
  const exit = exactEnd(400, 13, 'program exited with 137 (SIGKILL)');
  const gap = { minMs: 200, maxMs: 13_000 };
  const vanished = { summary: 'vanished', earliestMs: at(147), latestMs: at(134.2), gap };
  const leaderships: readonly Omit<HistoryEntry, 'lineage'>[] = [
    { epoch: '3', end: { summary: 'unknown', latestMs: at(97_200) } },
    { epoch: '5', leaderId: 'elector-1', beganMs: at(97_200), end: stepDown },
    { epoch: '9', leaderId: 'elector-3', beganMs: at(10_800), end: exit },
    { epoch: '12', leaderId: 'elector-2', beganMs: at(400), end: vanished },
    { epoch: '17', leaderId: 'elector-1', beganMs: at(134) },
  ];
  return { election, leaderships: leaderships.map((each) => ({ lineage: 0, ...each })) };
}
