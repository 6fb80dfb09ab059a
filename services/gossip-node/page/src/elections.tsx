/** A row for each election: who leads, since when, for how long that can still be true, and who is next. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ElectionFacts, ElectionReport } from './contract.ts';
import { jobText } from './job-text.ts';
import { leaderSummary } from './leader-summary.ts';
import { byName, keepUnits, matches } from './texts.ts';
import { useNow } from './use-now.ts';

/** With more elections than this, only some are shown, and those in trouble come first. */
const shownAtFirst = 6;
const shownMore = 50;
const ranks = { problem: 0, warning: 1, info: 2 } as const;

interface Row {
  readonly election: string;
  /** Absent if the node has no record, as of an election that has never had a leader. */
  readonly facts?: ElectionFacts;
  readonly report?: ElectionReport;
}

export function rowsOf(
  elections: readonly ElectionFacts[],
  reports: readonly ElectionReport[],
): readonly Row[] {
  const rows = new Map<string, Row>(
    elections.map((facts) => [facts.election, { election: facts.election, facts }]),
  );
  for (const report of reports)
    rows.set(report.election, { ...rows.get(report.election), election: report.election, report });
  const rankOf = ({ report }: Row): number =>
    rows.size > shownAtFirst ? ranks[report?.severity ?? 'info'] : 0;
  return [...rows.values()].sort((a, b) => rankOf(a) - rankOf(b) || byName(a.election, b.election));
}

interface ElectionsProps {
  readonly rows: readonly Row[];
  readonly updatedAtMs: number;
  readonly dayOffsetMs: number;
  readonly isLost: boolean;
  readonly chosen: string | undefined;
  readonly choose: (election: string) => void;
}

export function Elections(props: ElectionsProps): VNode {
  const { rows, updatedAtMs, dayOffsetMs, isLost, chosen, choose } = props;
  const nowMs = useNow(200);
  const [filter, setFilter] = useState('');
  const [shownMax, setShownMax] = useState(shownAtFirst);
  const found = rows.filter(({ election, facts }) => matches(filter, election, facts?.leader?.id));
  const shown = found.filter(({ election }, index) => index < shownMax || election === chosen);
  return (
    <section class="elections" aria-label="Elections">
      {rows.length === 0 && <p class="muted">This node has heard of no election yet.</p>}
      {(rows.length > 1 || filter !== '') && (
        <input
          type="search"
          placeholder="Find an election"
          aria-label="Find an election"
          onInput={({ currentTarget }) => setFilter(currentTarget.value)}
        />
      )}
      {shown.map(({ election, facts, report }) => {
        const summary = leaderSummary(facts, report, nowMs - updatedAtMs, isLost);
        const { tone, headline, detail, leaseLeft, leaseText } = summary;
        const next = report && !isLost && `next: ${report.standbys[0] ?? 'none known'}`;
        return (
          <div key={election} class={`election ${tone}`}>
            {rows.length === 1 ? (
              <span class="name">{election}</span>
            ) : (
              <button
                class="name"
                aria-pressed={election === chosen}
                onClick={() => choose(election)}
              >
                {election}
              </button>
            )}
            <strong role="status">{headline}</strong>
            <span class="lease">
              <span class="bar">
                <span style={{ width: `${(100 * leaseLeft).toFixed(1)}%` }} />
              </span>
              {leaseText}
            </span>
            <p class="facts">
              {[
                keepUnits(detail),
                leaseLeft > 0 && facts?.leader?.address,
                facts && `epoch ${facts.version.epoch}`,
                next,
              ]
                .filter(Boolean)
                .join(' · ')}
              {report?.job && (
                <span class="job">{keepUnits(jobText(report.job, nowMs + dayOffsetMs))}</span>
              )}
            </p>
          </div>
        );
      })}
      {found.length === 0 && rows.length > 0 && <p class="muted">No election matches.</p>}
      {shown.length < found.length && (
        <button onClick={() => setShownMax(shownMax + shownMore)}>
          Show more of {found.length.toLocaleString('en')} elections
        </button>
      )}
    </section>
  );
}
