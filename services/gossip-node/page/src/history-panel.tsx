/** The last leaderships of the chosen election, and why they ended. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { historyRows, historyTitles, type HistoryRow } from '@herald/diagnosis/history';
import type { ElectionFacts } from './contract.ts';
import { keepUnits } from './texts.ts';
import { useHistory } from './use-history.ts';

const columns = Object.keys(historyTitles) as readonly (keyof HistoryRow)[];

/** A leadership can take six lines, so only this many are shown at first. */
const recentMax = 3;

interface HistoryPanelProps {
  readonly election: string;
  /** Undefined if only electors know of the election. */
  readonly facts: ElectionFacts | undefined;
  readonly isLost: boolean;
}

export function HistoryPanel({ election, facts, isLost }: HistoryPanelProps): VNode {
  const change = [facts?.version.lineage, facts?.version.epoch, facts?.status].join();
  const history = useHistory(election, change, facts?.status === 'current');
  // The history can be seconds old, so only a current record shows that its last leader still leads.
  const isLeading =
    facts?.status === 'current' && facts.version.epoch === history?.leaderships.at(-1)?.epoch;
  const openEnd = isLeading && !isLost ? 'now' : '';
  const rows = historyRows(history?.leaderships ?? [], openEnd).toReversed();
  const [showsAll, setShowsAll] = useState(false);
  return (
    <section class="history" aria-label="History">
      <h2>History of {election}</h2>
      {history === undefined && <p class="muted">Asking an elector …</p>}
      {history?.problem !== undefined && (
        <p class="muted">
          {rows.length === 0 ? 'Not available' : 'May be out of date'}: {history.problem}
        </p>
      )}
      {history !== undefined && history.problem === undefined && rows.length === 0 && (
        <p class="muted">No leadership is recorded.</p>
      )}
      {rows.length > 0 && (
        <table>
          <thead>
            <tr>
              {columns.map((column) => (
                <th key={column} scope="col">
                  {historyTitles[column]}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(0, showsAll ? undefined : recentMax).map((row) => (
              <tr key={row.epoch} class={row.to === 'now' ? 'leading' : ''}>
                {columns.map((column) => (
                  <td key={column} class={column} data-title={historyTitles[column]}>
                    {row[column] === '' ? null : keepUnits(row[column])}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {rows.length > recentMax && (
        <button aria-expanded={showsAll} onClick={() => setShowsAll(!showsAll)}>
          {showsAll ? `Show only the last ${recentMax}` : `Show all ${rows.length} leaderships`}
        </button>
      )}
    </section>
  );
}
