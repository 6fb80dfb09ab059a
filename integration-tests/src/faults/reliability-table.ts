/**
 * Builds the table of docs/RELIABILITY.md from the outcomes of the rows. The table is written between two markers, and
 * the rest of the document is left unchanged.
 */
import { markdownTable, type Circumstances } from '@herald/bench';
import type { RowOutcome } from './fault-row.ts';

const beginMarker = '<!-- measured: npm run reliability -->';
const endMarker = '<!-- end of what was measured -->';

const columns = ['fault', 'nobody led for', 'no write for', 'all well after'] as const;

export interface Trial extends Circumstances {
  readonly electors: number;
  readonly nodes: number;
  readonly repeats: number;
  readonly ttlSeconds: number;
}

/** `document` with a new table. @throws Error when it does not have the markers. */
export function withTable(document: string, outcomes: readonly RowOutcome[], trial: Trial): string {
  const begin = document.indexOf(beginMarker);
  const end = document.indexOf(endMarker);
  if (begin < 0 || end < begin) throw new Error(`no ${beginMarker} … ${endMarker} in the document`);
  const measured = [beginMarker, '', caption(trial), '', table(outcomes), ''];
  return `${document.slice(0, begin)}${measured.join('\n')}\n${document.slice(end)}`;
}

function caption({ machine, date, electors, nodes, repeats, ttlSeconds }: Trial): string {
  const tier = `${electors} electors, ${nodes} nodes, keys, three etcd members, a lease of ${ttlSeconds} s`;
  const times =
    repeats === 1 ? 'each row once' : `each row ran ${repeats} times, and shows the worst time`;
  return `Measured on ${date}: ${machine}; ${tier}; ${times}.`;
}

function table(outcomes: readonly RowOutcome[]): string {
  const ids = [...new Set(outcomes.map(({ row }) => row.id))];
  const rows = ids.map((id) => cells(outcomes.filter(({ row }) => row.id === id)));
  return markdownTable([columns, ...rows]);
}

function cells(runs: readonly RowOutcome[]): string[] {
  const row = runs[0]?.row;
  const recovered = worst(runs.map(({ recoveryMs }) => recoveryMs));
  return [
    row?.fault ?? '',
    worst(runs.map(({ vacancyMs }) => vacancyMs)),
    worst(runs.map(({ longestGapMs }) => longestGapMs)),
    row?.isCountedFromEnd === true ? `${recovered} from its end` : recovered,
  ];
}

function worst(durationsMs: readonly number[]): string {
  return `${(Math.max(...durationsMs) / 1_000).toFixed(2)} s`;
}
