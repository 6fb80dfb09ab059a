/** Herald beside Debian's real cron: the same lines are due at the same times. */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@herald/testbed';
import { startCron, whyNoCron } from '../test-support/real-cron.ts';
import { Schedule } from './schedule.ts';

const skip = whyNoCron() ?? false;

const lines = `
0 0 */1 * 1       | 0 0 1 * */1          | 0 0 */2 * 1        | 0 0 1-7 * */7
0 0 */10 * */2    | 0 0 */5,2 * fri      | 0 0 13 * */3       | 0 0 */3 feb mon-wed
0 0 *,5 * 2       | 0 0 5 * *,2          | 0 0 1-31/9 * 1     | 0 0 13 * 5
0 0 1,15 * SUN    | 0 0 29 2 6           | 0 0 1-31 feb 3     | 0 0 9 dec 0-7
0 0 */7 * *       | 0 0 10-20/5 * *      | 0 0 31 * *         | 0 0 29 feb *
0 0 28-31 * *     | 0 0 2,4-6,20-30/7 * * | 0 0 * * 0         | 0 0 * * 7
0 0 * jan 5-7     | 0 0 * mar MON-FRI    | 0 0 * * tue,thu    | 0 0 * 12 sun-tue
0 0 * * */4       | 0 0 * feb 1-7/3      | 0 0 * 1 mon-fri/2  | 0 0 1 */3 *
0 0 1 2-12/5 *    | 0 0 1 jun-aug,Nov *  | @yearly            | @monthly
@weekly           | */15 */5 * apr *     | 10-40/15 * * 4 *   | 5,35 9-17 * apr 1-5
* 1-23/2 */2 4 1-5 | 0-30 20-23,0-3 * 4 *
`
  .trim()
  .split(/\s*[|\n]\s*/);

const [minute, day] = [60_000, 86_400_000];
const series = (length: number, at: (index: number) => number): number[] =>
  Array.from({ length }, (_, index) => at(index));
/**
 * Each midnight from December to the end of March in a leap year; other times of day in April; the first of later
 * months.
 */
const moments = [
  ...series(123, (index) => Date.UTC(2027, 11, 1) + index * day),
  ...series(30, (index) => Date.UTC(2028, 3, 2) + index * 305 * minute),
  ...series(8, (index) => Date.UTC(2028, 4 + index, 1)),
];

test('a schedule is due when cron fires, and at no other time', { skip }, async () => {
  await using folder = await temporaryFolder('herald-cron');
  const crontab = lines.map((line, index) => `${line} echo ${index} >>fired`).join('\n');
  await using cron = await startCron(folder.path, crontab);
  const file = join(folder.path, 'fired');
  const fired = lines.map((): number[] => []);
  for (const atMs of moments) {
    await writeFile(file, '');
    await cron.visit(atMs);
    for (const index of (await readFile(file, 'utf8')).match(/\d+/g) ?? []) {
      fired[Number(index)]!.push(atMs);
    }
  }
  const format = (times: readonly number[]): string[] =>
    times.map((ms) => new Date(ms).toISOString());
  for (const [index, line] of lines.entries()) {
    const byCron = { line, times: format(fired[index]!) };
    assert.notEqual(byCron.times.length, 0, `cron never fired ${line}`);
    const schedule = new Schedule(line);
    const asLatest = moments.filter((ms) => schedule.latest(ms) === ms);
    const asNext = moments.filter((ms) => schedule.next(ms - 1) === ms);
    for (const times of [asLatest, asNext])
      assert.deepEqual({ line, times: format(times) }, byCron);
  }
});
