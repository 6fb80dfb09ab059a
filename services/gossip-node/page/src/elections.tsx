/** A row for each election: who leads, since when, for how long that can still be true, and who is next. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ElectionFacts, ElectionReport } from './contract.ts';
import { jobText } from './job-text.ts';
import { leaderSummary } from './leader-summary.ts';
import { byName, keepUnits, listed, matches } from './texts.ts';

/** With more elections than this, only some are shown, and those in trouble come first. */
const shownAtFirst = 6;
const shownMore = 50;
const ranks = { problem: 0, warning: 1, info: 2 } as const;

export interface Row {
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
  for (const { election, standbys, ...rest } of reports) {
    const { facts } = rows.get(election) ?? {};
    // A report can be a second older than the record, so it may still list the new leader as a standby.
    const leaderId = facts?.status === 'current' ? facts.leader?.id : undefined;
    const report = { ...rest, election, standbys: standbys.filter((id) => id !== leaderId) };
    rows.set(election, { election, report, ...(facts && { facts }) });
  }
  const rankOf = ({ report }: Row): number =>
    rows.size > shownAtFirst ? ranks[report?.severity ?? 'info'] : 0;
  return [...rows.values()].sort((a, b) => rankOf(a) - rankOf(b) || byName(a.election, b.election));
}

export function isFound({ election, facts, report }: Row, filter: string): boolean {
  const { paused = [], standbys = [] } = report ?? {};
  return matches(filter, election, facts?.leader?.id, ...standbys, ...paused);
}

interface ElectionsProps {
  readonly count: number;
  /** The rows that the filter lets through. */
  readonly found: readonly Row[];
  readonly filter: string;
  readonly setFilter: (filter: string) => void;
  readonly sinceUpdateMs: number;
  /** The node's time of day. */
  readonly dayMs: number;
  readonly isLost: boolean;
  readonly chosen: string | undefined;
  readonly choose: (election: string) => void;
}

export function Elections(props: ElectionsProps): VNode {
  const { count, found, filter, setFilter, sinceUpdateMs, dayMs, isLost, chosen, choose } = props;
  const [shownMax, setShownMax] = useState(shownAtFirst);
  const shown = found.filter(({ election }, index) => index < shownMax || election === chosen);
  return (
    <section class="elections" aria-label="Elections">
      {count === 0 && <p class="muted">This node has heard of no election yet.</p>}
      {(count > 1 || filter !== '') && (
        <input
          type="search"
          placeholder="Find an election"
          aria-label="Find an election"
          onInput={({ currentTarget }) => setFilter(currentTarget.value)}
        />
      )}
      {shown.map(({ election, facts, report }) => {
        const summary = leaderSummary(facts, report, sinceUpdateMs, isLost);
        const { tone, headline, detail, leaseLeft, leaseText } = summary;
        const next = report && !isLost && `next: ${report.standbys[0] ?? 'none known'}`;
        return (
          <div key={election} class={`election ${tone}`}>
            {count === 1 && election === chosen ? (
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
                ...foundElectors(report, filter),
              ]
                .filter(Boolean)
                .join(' · ')}
              {report?.job && <span class="job">{keepUnits(jobText(report.job, dayMs))}</span>}
            </p>
          </div>
        );
      })}
      {found.length === 0 && count > 0 && <p class="muted">No election matches.</p>}
      {shown.length < found.length && (
        <button onClick={() => setShownMax(shownMax + shownMore)}>
          Show more of {found.length.toLocaleString('en')} elections
        </button>
      )}
    </section>
  );
}

/** Names the electors that the filter has matched, unless the row shows them anyway. */
function foundElectors(report: ElectionReport | undefined, filter: string): readonly string[] {
  if (report === undefined || filter.trim() === '') return [];
  const idsByState = { standby: report.standbys.slice(1), paused: report.paused };
  return Object.entries(idsByState).flatMap(([state, all]) => {
    const ids = all.filter((id) => matches(filter, id));
    return ids.length === 0 ? [] : `${state}: ${listed(ids)}`;
  });
}
