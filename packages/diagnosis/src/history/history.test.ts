import assert from 'node:assert/strict';
import { test } from 'node:test';
import { historyRows } from './history.ts';

const leading = { lineage: 0, epoch: 9n, leaderId: 'b', beganMs: 90_000 };

function rowOf(end: object) {
  const ended = { lineage: 0, epoch: 4n, end: { summary: 'vanished', latestMs: 1_900, ...end } };
  return historyRows([ended, leading], 'now')[0];
}

test("a gap's lower bound is rounded down, its upper bound up, and an exact gap to the nearest value", () => {
  const gaps = [
    [21, 21, '21 ms'],
    [79_400, 79_400, '1 min 19 s'],
    [0, 79_400, 'up to 1 min 20 s'],
    [1_290, 9_610, '1.2 s to 9.7 s'],
    [79_100, 79_200, '1 min 19 s'],
  ] as const;
  for (const [minMs, maxMs, text] of gaps)
    assert.equal(rowOf({ gap: { minMs, maxMs } })?.gap, text);
});

test('an end time is rounded up for "before" and down for "after"', () => {
  assert.equal(rowOf({})?.to, 'before 1970-01-01 00:00:02');
  assert.equal(rowOf({ earliestMs: 900 })?.to, 'after 1970-01-01 00:00:00');
});

test('the cells of a change stay empty until it has settled', () => {
  const former = { ...leading, end: { summary: '', earliestMs: 0, latestMs: 1 } };
  const [first, second] = historyRows([former, { lineage: 0, epoch: 10n }], 'now');
  assert.deepEqual([first?.to, first?.gap, first?.cause, second?.from], ['', '', '', '']);
});

test('the gap after the last leadership is marked "so far"', () => {
  const end = { summary: 'vanished', earliestMs: 0, latestMs: 1, gap: { minMs: 0, maxMs: 9_600 } };
  const [row] = historyRows([{ lineage: 1, epoch: '4', end }], 'now');
  assert.deepEqual([row?.epoch, row?.gap], ['4', 'up to 9.6 s so far']);
});

test('lineages are shown only if the epochs have begun again', () => {
  const epochsWith = (epoch: bigint) =>
    historyRows(
      [
        { lineage: 7, epoch: 4n },
        { lineage: 9, epoch },
      ],
      'now',
    ).map((row) => row.epoch);
  assert.deepEqual(
    [epochsWith(5n), epochsWith(3n)],
    [
      ['4', '5'],
      ['7:4', '9:3'],
    ],
  );
});

test('a stored end reason is shown with its main cause first and without repetition', () => {
  const blocked = 'this process was blocked for 1747 ms or more';
  const also = 'also, the process was blocked for 1.7 s or more';
  const causes = {
    'etcd unreachable: etcd was unreachable (etcd at http://e: x)':
      'etcd unreachable at http://e: x',
    'revoked in etcd: etcd no longer knows the lease': 'revoked in etcd: the lease was gone',
    'etcd unreachable': 'etcd unreachable',
    'etcd unreachable: etcd was unreachable (no route (x))': 'etcd unreachable: no route (x)',
    'etcd unreachable: etcd was unreachable (cut sho': 'etcd unreachable: cut sho',
    'etcd unreachable: etcd was slow or unreachable: no answer for 2700 ms':
      'etcd unreachable: no answer for 2.7 s',
    'etcd unreachable: etcd was slow: its last answer took 1200 ms':
      'etcd unreachable: the last answer took 1.2 s',
    [`etcd unreachable: ${blocked}`]: `etcd unreachable; ${also}`,
    [`etcd unreachable: ${blocked}, and etcd was unreachable (x)`]: `etcd unreachable: x; ${also}`,
    'refused by etcd: etcd refused (permission denied)': 'refused by etcd: permission denied',
    'refused by etcd: etcd refuses this election':
      "refused by etcd: the election's keys could not be read or written",
    [`refused by etcd: ${blocked}, and etcd refused (x)`]: `refused by etcd: x; ${also}`,
    [`event loop blocked: ${blocked}`]: 'event loop blocked for 1.7 s or more',
    [`event loop blocked: ${blocked}, and etcd was unreachable (x)`]:
      'event loop blocked for 1.7 s or more; also, etcd was unreachable (x)',
    'event loop blocked: the process stalled for 79900 ms or more':
      'event loop blocked: the process stalled for 1 min 19 s or more',
    'step-down by al: etcd was unreachable (x)': 'step-down by al: etcd was unreachable (x)',
  };
  for (const [summary, text] of Object.entries(causes))
    assert.equal(rowOf({ summary })?.cause, text);
});
