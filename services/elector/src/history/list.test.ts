import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { parseNodeId } from '@herald/core';
import {
  formatEntries,
  mergeEntries,
  readEntries,
  type End,
  type Entry,
  type Sighting,
} from './entries.ts';
import { listLeaderships } from './list.ts';

const tokenOf = (epoch: number) => ({ lineage: 0, epoch: BigInt(epoch) });
const idOf = (epoch: number) => parseNodeId(`e${epoch}`);

function entry(epoch: number, beganMs: number, more: Partial<Entry> = {}): Entry {
  const known = { token: tokenOf(epoch), id: idOf(epoch), beganMs };
  return { ...known, former: undefined, end: undefined, ...more };
}

function seen(epoch: number, heardMs?: number, goneMs?: number): { former: Sighting } {
  return { former: { token: tokenOf(epoch), id: idOf(epoch), heardMs, goneMs } };
}

function ended(atMs: number, earliestMs = atMs): { end: End } {
  return { end: { cause: { code: 'shutdown' }, earliestMs, atMs } };
}

/** The cause and the gap of each leadership. The last entry leads, unless `leader` is null. */
function listed(entries: readonly Entry[], leader: Entry | null = entries.at(-1)!) {
  return listLeaderships(entries, leader ?? undefined, 100_000).map(({ end }) =>
    end === undefined ? 'leads' : `${end.cause} ${end.gap?.minMs ?? '?'}-${end.gap?.maxMs ?? '?'}`,
  );
}

describe('P16.3: the gap after a leadership', () => {
  test('is exact if its leader recorded the end, and the successor saw that leader', () => {
    const entries = [entry(1, 1_000, ended(5_000)), entry(2, 5_040, seen(1, 4_500))];
    assert.deepEqual(listed(entries), ['shutdown 40-40', 'leads']);
  });

  test('counts from the last record of a leader that vanished', () => {
    assert.deepEqual(listed([entry(1, 1_000), entry(2, 20_000, seen(1, 7_000))]), [
      'vanished 0-13000',
      'leads',
    ]);
    const afterVacancy = [entry(1, 1_000), entry(2, 20_000, seen(1, 7_000, 11_000))];
    assert.equal(listed(afterVacancy)[0], 'vanished 9000-13000');
  });

  test('stays within what the successor saw, whatever the clock of the former leader showed', () => {
    for (const [errorMs, gap] of [
      [-3_000, '540-540'],
      [60_000, '0-0'],
    ] as const) {
      const entries = [entry(1, 1_000, ended(5_000 + errorMs)), entry(2, 5_040, seen(1, 4_500))];
      assert.equal(listed(entries)[0], `shutdown ${gap}`);
    }
  });

  test('includes the refusals of a hand-over, whatever the clock of the former leader showed', () => {
    const next = entry(2, 15_040, seen(1, 15_000));
    for (const errorMs of [0, -3_000]) {
      const first = entry(1, 1_000, { stoppedMs: 7_000 + errorMs, ...ended(15_000 + errorMs) });
      assert.equal(listed([first, next])[0], 'shutdown 8040-8040');
    }
    assert.equal(listed([entry(1, 1_000, { stoppedMs: 7_000 }), next])[0], 'vanished 8000-8040');
  });

  test('has no lower limit if another leadership can lie in between', () => {
    assert.equal(listed([entry(1, 1_000, ended(5_000)), entry(9, 9_000)])[0], 'shutdown 0-4000');
  });

  test('is a range around a leader that recorded nothing, such as an earlier release', () => {
    const entries = [entry(1, 1_000, ended(5_000)), entry(3, 9_000, seen(2, 8_000))];
    assert.deepEqual(listed(entries), ['shutdown 0-4000', 'unknown 0-1000', 'leads']);
    assert.equal(listed([entry(3, 9_000, seen(2))])[0], 'unknown ?-?');
  });

  test('lasts until now while nobody leads', () => {
    assert.deepEqual(listed([entry(1, 1_000, ended(5_000))], null), ['shutdown 0-95000']);
    assert.deepEqual(listed([entry(1, 1_000)], null), ['vanished 0-99000']);
  });
});

describe('P16.3: a change that is still being recorded', () => {
  const successor = { token: tokenOf(2), id: idOf(2), willRecord: true };
  const firstEnd = (...given: Parameters<typeof listLeaderships>) => {
    const { gap, summary } = listLeaderships(...given)[0]!.end!;
    return [summary, gap?.maxMs];
  };

  test('has no gap until the successor has written its entry, unless that successor is foreign', () => {
    assert.deepEqual(firstEnd([entry(1, 0)], successor, 9_000), ['', undefined]);
    assert.deepEqual(firstEnd([entry(1, 0, ended(8_000))], successor, 9_000), [
      'shutdown',
      undefined,
    ]);
    assert.deepEqual(firstEnd([entry(1, 0)], { ...successor, willRecord: false }, 9_000), [
      'vanished',
      9_000,
    ]);
  });

  test('has no cause while the former leader may still record one', () => {
    const entries = [entry(1, 0), entry(2, 9_000, seen(1, 8_000))];
    assert.deepEqual(firstEnd(entries, successor, 11_900), ['', undefined]);
    assert.deepEqual(firstEnd(entries, successor, 12_000), ['vanished', 1_000]);
    assert.deepEqual(firstEnd(entries, successor, 1_000), ['vanished', 1_000], 'a slow clock');
  });

  test('also if nobody follows', () => {
    assert.deepEqual(firstEnd([entry(1, 0)], undefined, 9_000, 100), ['', undefined]);
    assert.deepEqual(firstEnd([entry(1, 0)], undefined, 9_000, 3_000), ['vanished', 9_000]);
  });
});

test('a leader is listed before it has written its entry, and not after it has recorded its end', () => {
  assert.deepEqual(listed([], entry(1, 0)), ['leads']);
  assert.deepEqual(listed([entry(1, 1_000, ended(5_000))]), ['shutdown 0-95000']);
});

describe('the stored value', () => {
  test('P16.1: keeps the newest 20 leaderships, ordered by lineage first', () => {
    const old = Array.from({ length: 20 }, (_, index) => entry(100 + index, 0));
    const raised = entry(1, 0, { token: { lineage: 1, epoch: 1n } });
    assert.deepEqual(mergeEntries(old, [raised]), [...old.slice(1), raised]);
  });

  test('P16.1: 40 keys of the largest size can be read, and fit into one request to etcd', () => {
    const [id, text] = [parseNodeId('i'.repeat(128)), '"'.repeat(5_000)];
    const cause = { code: 'step-down', by: text, detail: text, exitCode: 255 } as const;
    const entries = Array.from({ length: 20 }, (_, index) => {
      const token = { lineage: 2 ** 32 - 1, epoch: 2n ** 62n + BigInt(index) };
      const former = { token, id, heardMs: 1, goneMs: 2 };
      return {
        token,
        id,
        lease: String(2n ** 62n),
        beganMs: 3,
        stoppedMs: 4,
        former,
        end: { cause, earliestMs: 4, atMs: 5, cut: 'c'.repeat(500) },
      };
    });
    const value = formatEntries(entries);
    assert.equal(readEntries(value)?.length, 20);
    assert.ok(40 * Buffer.byteLength(value) < 1_400_000);
  });

  test('of format 4 opens, and a reason stays text', () => {
    const value = `{"herald":1,"leaderships":[{"token":"0:5","id":"a","began":"2027-03-01T03:00:00.000Z",
      "former":{"token":"0:3","id":"b","heard":"2027-03-01T02:59:59.500Z"},
      "end":{"cause":"step-down","by":"alice","detail":"<b>$(x)</b>\\u001b[2J","at":"2027-03-01T04:00:00.000Z"}}]}`;
    const entries = readEntries(value)!;
    assert.deepEqual(readEntries(formatEntries(entries)), entries);
    const [, last] = listLeaderships(entries, undefined, Date.UTC(2027, 2, 2));
    assert.equal(last?.end?.summary, 'step-down by alice: <b>$(x)</b> [2J');
  });

  test('P16.1: keeps the fields and causes of a later version, and stays readable', () => {
    const end = { cause: 'evicted', at: '2027-03-01T04:00:00.000Z', node: 'n1' };
    const later = { token: '0:5', id: 'a', began: '2027-03-01T03:00:00.000Z', zone: 'z', end };
    const rewrite = (fields: object) => {
      const value = JSON.stringify({ herald: 1, ...fields });
      return formatEntries(mergeEntries(readEntries(value)!, [entry(9, 0)]), value);
    };
    const { leaderships, total } = JSON.parse(rewrite({ total: 7, leaderships: [later] })) as {
      total: number;
      leaderships: object[];
    };
    assert.deepEqual([total, leaderships.length, leaderships[0]], [7, 2, later]);
    const large = { ...later, zone: 'z'.repeat(65_350) };
    assert.equal(readEntries(rewrite({ leaderships: [large] }))?.length, 1);
  });

  test('of a later format, or of another program, is not taken for a history', () => {
    for (const value of [
      '',
      '[]',
      '{"herald":2,"leaderships":[]}',
      '{"herald":1,"leaderships":[7]}',
    ])
      assert.equal(readEntries(value), undefined, value);
  });
});
