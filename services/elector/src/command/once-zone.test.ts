/** The zone of `herald once` without `--timezone`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { Schedule, type JobRecord } from '../jobs/index.ts';
import { describeOtherZone, inZoneOfRuns, misreadZoneProblem } from './once-zone.ts';

const nightly = (zone: string) => new Schedule('0 3 * * *', zone);
const run = { dueMs: 0, begunMs: 0, attempt: 1, by: parseNodeId('db-1'), epoch: 7n };
const inBerlin = { schedule: '0 4 * * *', timezone: 'Europe/Berlin', lineage: 0, sinceMs: 0 };

test('P11.11: a job keeps the zone of its runs, but not that of a record without any', () => {
  const zoneWith = (record: JobRecord | undefined) => inZoneOfRuns(nightly('UTC'), record).timezone;
  assert.equal(zoneWith({ ...inBerlin, runs: [run] }), 'Europe/Berlin');
  assert.equal(zoneWith({ ...inBerlin, runs: [] }), 'UTC', 'as after --now from a laptop');
  assert.equal(zoneWith({ ...inBerlin, timezone: '', runs: [run] }), 'UTC');
  assert.equal(zoneWith(undefined), 'UTC');
});

test('P11.11: a machine in another zone is reported, unless it has the same due time', () => {
  const report = (text: string, zone: string) =>
    describeOtherZone(
      new Schedule(text, zone),
      new Schedule(text, 'Europe/Berlin'),
      Date.parse('2027-03-01T03:00:01Z'),
    );
  assert.match(report('0 3 * * *', 'UTC') ?? '', /in UTC, .* Europe\/Berlin\. .*--timezone/);
  assert.equal(report('0 3 * * *', 'Europe/Paris'), undefined);
  assert.equal(report('0 * * * *', 'UTC'), undefined);
});

test("P11.11: a zone that is not the C library's is refused if it changes the due time", () => {
  const tokyo = { atMs: Date.parse('2027-03-01T18:00:01Z'), offset: '+09:00' };
  assert.match(
    misreadZoneProblem(nightly('UTC'), tokyo) ?? '',
    /UTC\+09:00, .* as UTC\. .*--timezone.*tzdata/,
  );
  assert.equal(misreadZoneProblem(nightly('Asia/Tokyo'), tokyo), undefined);
  assert.equal(misreadZoneProblem(new Schedule('*/5 * * * *'), tokyo), undefined);
  assert.equal(misreadZoneProblem(nightly('UTC'), { ...tokyo, offset: '+00:00' }), undefined);

  // cron makes up for 2:30 at 3:00, which no fixed offset does.
  const afterGap = { atMs: Date.parse('2027-03-28T01:00:01Z'), offset: '+02:00' };
  const skipped = new Schedule('30 2 * * *', 'Europe/Berlin');
  assert.equal(misreadZoneProblem(skipped, afterGap), undefined);
});
