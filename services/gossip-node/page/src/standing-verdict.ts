/** How much of the node's last verdict still holds. The page never judges, but it withdraws an outdated verdict. */
import type { ElectionFacts, ElectionReport, VerdictFacts } from './contract.ts';
import type { News } from './feed.ts';

const unknown: VerdictFacts = {
  kind: 'unknown',
  headline: 'It is unknown whether all is well.',
  findings: [],
};

/** P9.8: withdraws "All is well." as soon as a leader on which that verdict rests has no valid lease. */
export function standingVerdict(
  { electionsAtMs, lostSinceMs, verdict }: Pick<News, 'electionsAtMs' | 'lostSinceMs' | 'verdict'>,
  rows: readonly { readonly facts?: ElectionFacts; readonly report?: ElectionReport }[],
  nowMs: number,
): VerdictFacts {
  if (lostSinceMs !== undefined) return unknown;
  if (verdict.kind === 'problem' || verdict.kind === 'unknown') return verdict;
  const hasLapsed = rows.some(
    ({ facts, report }) =>
      report?.leaderId !== undefined && (facts?.validForMs ?? 0) <= nowMs - electionsAtMs,
  );
  return hasLapsed ? { ...unknown, findings: verdict.findings } : verdict;
}

/** The title of the browser's tab begins with anything but good news. */
export function titleOf({ lostSinceMs, node, verdict }: News): string {
  const { findings, headline, kind } = verdict;
  const trouble = kind === 'problem' ? findings[0]?.text : kind !== 'well' && headline;
  const state = lostSinceMs === undefined ? trouble : 'Out of date';
  return [state, node?.cluster, 'Herald'].filter(Boolean).join(' – ');
}
