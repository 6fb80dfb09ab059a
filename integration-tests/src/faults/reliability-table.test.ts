/** The table shows the measured results, and leaves the rest of the document unchanged. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { RowOutcome } from './fault-row.ts';
import { withTable } from './reliability-table.ts';

const circumstances = {
  machine: '2 cores, Node 20',
  date: '2026-01-31',
  electors: 3,
  nodes: 6,
  repeats: 3,
  ttlSeconds: 2,
};

function outcome(recoveryMs: number, change: Partial<RowOutcome> = {}): RowOutcome {
  return {
    row: { id: 'leader-killed', fault: 'the leader is killed' },
    recoveryMs,
    vacancyMs: recoveryMs / 2,
    longestGapMs: 60,
    broken: [],
    writes: 10,
    writesOvertaken: 0,
    overlapMs: 0,
    errors: { EXPIRED: 1 },
    ...change,
  };
}

const document = [
  '# Before',
  '<!-- measured: npm run reliability -->',
  'old',
  '<!-- end of what was measured -->',
  'after',
].join('\n');

describe('the table of docs/RELIABILITY.md', () => {
  it('sums up the runs of a row by their worst time', () => {
    const runs = [
      outcome(2_000),
      outcome(9_000),
      outcome(1_000),
      outcome(500, {
        row: { id: 'slow', fault: 'etcd is slow', isCountedFromEnd: true },
      }),
    ];
    const lines = withTable(document, runs, circumstances).split('\n');
    const cellsOf = (fault: string): string[] | undefined =>
      lines
        .find((line) => line.startsWith(`| ${fault}`))
        ?.split('|')
        .slice(1, -1)
        .map((cell) => cell.trim());
    assert.deepEqual(cellsOf('the leader is killed'), [
      'the leader is killed',
      '4.50 s',
      '0.06 s',
      '9.00 s',
    ]);
    assert.deepEqual(cellsOf('etcd is slow')?.slice(3), ['0.50 s from its end']);
  });

  it('stays between its markers, however often it is written', () => {
    const once = withTable(document, [outcome(1_000)], circumstances);
    assert.match(once, /^# Before\n/);
    assert.match(once, /measured -->\nafter$/);
    assert.doesNotMatch(once, /old/);
    assert.match(once, /Measured on 2026-01-31: 2 cores, Node 20; 3 electors, 6 nodes/);
    assert.equal(withTable(once, [outcome(1_000)], circumstances), once);
    assert.throws(() => withTable('nothing', [], circumstances), /no <!-- measured/);
  });
});
