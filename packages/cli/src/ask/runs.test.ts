/**
 * Tests `herald runs` against an elector and against etcd. The stored record is spelled out, because other builds must
 * read it.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { ProgramHere, runHere } from '@herald/program/test-support';
import { startEtcd, type EtcdServer } from '@herald/testbed';
import { createProgram } from '../program.ts';

const run = (due: string, more: object = {}): object => {
  return {
    due,
    attempt: 1,
    by: 'db-1',
    epoch: '17',
    begun: due,
    result: 'ok',
    ended: due,
    ...more,
  };
};
const record = JSON.stringify({
  herald: 1,
  schedule: '0 3 * * *',
  timezone: 'UTC',
  lineage: 0,
  since: '2025-01-01T12:00:00Z',
  runs: [
    run('2025-01-02T03:00:00Z', { ended: '2025-01-02T03:02:00.000Z' }),
    run('2025-01-03T03:00:00Z', { result: 'failed', detail: 'exit code 3' }),
    run('2025-01-04T03:00:00Z', { begun: '2025-01-04T03:00:04.000Z', result: undefined }),
  ],
});

describe('herald runs', () => {
  let etcd: EtcdServer;
  before(async () => {
    etcd = await startEtcd();
    await etcd.ctl('put', 'herald/default/.jobs/nightly', record);
  });
  after(async () => {
    await etcd[Symbol.asyncDispose]();
  });

  const ask = (...words: readonly string[]) =>
    runHere(createProgram(), ['runs', ...words], { HERALD_INSECURE: 'true' });

  test('shows the same runs through an elector as directly from etcd', async () => {
    const fromEtcd = await ask('nightly', '--etcd', etcd.endpoint);
    assert.equal(fromEtcd.exit, 0, fromEtcd.stderr);
    assert.deepEqual(
      fromEtcd.stdout.split('\n').map((line) =>
        line
          .trim()
          .replaceAll(/ {2,}/g, ' | ')
          .replace(/(?<=overdue).*/, ''),
      ),
      [
        'DUE | RAN ON | LATE BY | TOOK | RESULT',
        '2025-01-02T03:00:00Z | db-1 | 0 ms | 2 min | ok',
        '2025-01-03T03:00:00Z | db-1 | 0 ms | 0 ms | failed: exit code 3',
        '2025-01-04T03:00:00Z | db-1 | 4.0 s | 0 ms | cut off',
        'nightly is due at 0 3 * * * UTC, next: 2025-01-05T03:00:00Z, overdue',
      ],
    );
    await using elector = new ProgramHere(createProgram(), [
      ...['elector', '--id', 'a', '--listen', '127.0.0.1:0', '--etcd', etcd.endpoint],
      ...['--election', 'payments', '--check', 'off', '--insecure'],
    ]);
    const address = String((await elector.logged('elector ready'))['address']);
    const fromElector = await ask('nightly', '--join', address);
    assert.equal(fromElector.stdout, fromEtcd.stdout, fromElector.stderr);
    const unknown = await ask('weekly', '--join', address);
    assert.deepEqual([unknown.exit, unknown.stdout], [4, 'nobody has run a job in weekly yet']);
  });

  test('shows the due times that were skipped, also in the list', async () => {
    const skipped = { first: '2025-01-02T03:00:00Z', last: '2025-01-03T03:00:00Z' };
    const runs = [run('2025-01-04T03:00:00Z', { skipped })];
    const value = JSON.stringify({ ...(JSON.parse(record) as object), runs });
    await etcd.ctl('put', 'herald/skips/.jobs/nightly', value);
    const there = ['--etcd', etcd.endpoint, '--cluster', 'skips'];
    const range = `${skipped.first} to ${skipped.last}`;
    assert.match((await ask('nightly', ...there)).stdout, RegExp(`^${range} +skipped\\n2025`, 'm'));
    assert.match((await ask(...there)).stdout, RegExp(`^nightly skipped ${range}`, 'm'));
  });

  test('P11.8: reports a last run or a start that is dated in the future, and ends with 5', async () => {
    const ahead = '2999-01-02T03:00:00Z';
    const there = ['--etcd', etcd.endpoint, '--cluster', 'ahead'];
    for (const [fields, exit, report] of [
      [{ runs: [run(ahead)] }, 5, /^the last run of nightly .* clock of db-1.* --forget$/m],
      [{ runs: [], since: ahead, begun: ahead }, 5, /^the start of nightly .* --forget$/m],
      [{ runs: [], since: ahead }, 0, /^(?![^]*future)/],
    ] as const) {
      const value = JSON.stringify({ ...(JSON.parse(record) as object), ...fields });
      await etcd.ctl('put', 'herald/ahead/.jobs/nightly', value);
      const [all, one] = await Promise.all([ask(...there), ask('nightly', ...there)]);
      assert.deepEqual([all.exit, one.exit], [exit, 0]);
      for (const { stdout } of [all, one]) assert.match(stdout, report);
      const { stdout } = await ask(...there, '--json');
      const { jobs } = JSON.parse(stdout) as { jobs: { trouble: string }[] };
      assert.match(jobs[0]!.trouble, report);
    }
  });

  test('herald once adds its etcd flags to each herald runs command that it suggests', async () => {
    const there = ['--etcd', etcd.endpoint, '--cluster', 'blocked', '--insecure'];
    const ahead = { ...(JSON.parse(record) as object), runs: [run('2999-01-02T03:00:00Z')] };
    const jobs = { damaged: 'no record', ahead: JSON.stringify(ahead), held: record };
    for (const [job, value] of Object.entries(jobs))
      await etcd.ctl('put', `herald/blocked/.jobs/${job}`, value);
    const hold = { by: 'alice', at: '2025-01-05T00:00:00Z' };
    const orders = JSON.stringify({ herald: 1, lineage: 0, hold, runs: [] });
    await etcd.ctl('put', 'herald/blocked/.jobs/.orders/held', orders);
    for (const [job, remedy, ...flags] of [
      ['damaged', '--forget'],
      ['ahead', '--forget'],
      ['held', '--release', '--now'],
    ] as const) {
      const words = ['once', job, '--schedule', '0 3 * * *', ...flags, ...there, '--', 'true'];
      const { stderr } = await runHere(createProgram(), words);
      assert.ok(stderr.endsWith(`herald runs ${job} ${remedy} ${there.join(' ')}`), stderr);
    }
  });

  test('--forget removes the runs, and counts due times from now on', async () => {
    const before = Date.now();
    const { exit, stdout } = await ask('nightly', '--etcd', etcd.endpoint, '--forget', '--json');
    assert.equal(exit, 0);
    const { nextDueMs, runs } = JSON.parse(stdout) as { nextDueMs: number; runs: unknown[] };
    assert.deepEqual(runs, []);
    assert.ok(nextDueMs > before && nextDueMs < before + 2 * 86_400_000);
  });
});
