import assert from 'node:assert/strict';
import { test } from 'node:test';
import { historyRows } from './history-rows.ts';
import { madeUpHistory } from './test-support/made-up-history.ts';

const history = madeUpHistory('payments');

test('a history has the words of herald history, newest first', () => {
  assert.deepEqual(
    historyRows(history).map((row) => Object.values(row).join('|')),
    [
      '17|elector-1|2026-01-01 11:57:46|now||',
      '12|elector-2|2026-01-01 11:53:20|after 11:57:33|200 ms to 13.0 s|vanished',
      '9|elector-3|2026-01-01 09:00:00|11:53:20|13 ms|program exited with 137 (SIGKILL)',
      '5|elector-1|2025-12-31 09:00:00|2026-01-01 09:00:00|21 ms|step-down by alice: <b>kernel</b> update',
      '3|unknown|unknown|before 2025-12-31 09:00:00|unknown|unknown',
    ],
  );
});

test('the gap after the last leadership is still growing', () => {
  const end = { summary: 'vanished', earliestMs: 0, latestMs: 1, gap: { minMs: 0, maxMs: 9_600 } };
  const [row] = historyRows({ ...history, leaderships: [{ lineage: 1, epoch: '4', end }] });
  assert.deepEqual([row?.epoch, row?.gap], ['1:4', 'up to 9.6 s so far']);
});

test('a history that could not be read again does not claim that its last leader still leads', () => {
  assert.equal(historyRows({ ...history, problem: 'no etcd' })[0]?.to, 'unknown');
});
