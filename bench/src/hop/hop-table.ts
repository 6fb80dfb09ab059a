/** The part of the table `hop` from which the projection takes its costs. */
import { ProcessError } from '@herald/program';

const copies = 4;

export const hopTable = {
  change: 'a change',
  oneCopy: '`herald node`',
  manyCopies: `\`herald node\`, ${copies} copies`,
  copies,
} as const;

/** The CPU time that a change costs a member. */
export interface HopCosts {
  /** Everything but the sending. */
  readonly receiveMs: number;
  /** For each copy. */
  readonly sendMs: number;
}

/** @throws ProcessError `BAD_CONFIGURATION` if the page has no usable table `hop`. */
export function hopCostsIn(page: string): HopCosts {
  const [, table = ''] = /<!-- table hop: .*? -->([^]*?)<!-- end/.exec(page) ?? [];
  const rows = table
    .split('\n')
    .filter((line) => line.startsWith('|'))
    .map((line) => line.split('|').map((cell) => cell.trim()));
  const change = rows.find(([, name]) => name === hopTable.change);
  const msIn = (column: string): number => {
    const cell = change?.[rows[0]?.indexOf(column) ?? -1] ?? '';
    return Number.parseFloat(cell.replaceAll(',', '')) / 1_000;
  };
  const hopMs = msIn(hopTable.oneCopy);
  const sendMs = (msIn(hopTable.manyCopies) - hopMs) / (copies - 1);
  if (sendMs > 0 && sendMs < hopMs) return { receiveMs: hopMs - sendMs, sendMs };
  const fix = 'run "npm run bench -- page hop --page bench/README.md" first';
  throw new ProcessError('BAD_CONFIGURATION', `the page has no usable table "hop": ${fix}`);
}
