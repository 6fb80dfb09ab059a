/** `herald runs`, asked of an elector and of etcd. What etcd holds is written here as text: other builds have to read it. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { startEtcd, startHerald } from '@herald/testbed';
import type { EtcdServer } from '@herald/testbed';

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
  since: '2027-01-01T12:00:00Z',
  runs: [
    run('2027-01-02T03:00:00Z', { ended: '2027-01-02T03:02:00.000Z' }),
    run('2027-01-03T03:00:00Z', { result: 'failed', detail: 'exit code 3' }),
    run('2027-01-04T03:00:00Z', { begun: '2027-01-04T03:00:04.000Z', result: undefined }),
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

  const ask = async (...words: readonly string[]) => {
    await using command = startHerald(['runs', ...words]);
    const exit = await command.ended();
    return { exit, stderr: command.stderr, stdout: command.stdout };
  };

  test('shows the same whoever is asked: an elector, or etcd where none runs', async () => {
    const fromEtcd = await ask('nightly', '--etcd', etcd.endpoint);
    assert.equal(fromEtcd.exit, 0, fromEtcd.stderr);
    assert.deepEqual(
      fromEtcd.stdout.split('\n').map((line) => line.trim().replaceAll(/ {2,}/g, ' | ')),
      [
        'DUE | RAN ON | LATE BY | TOOK | RESULT',
        '2027-01-02T03:00:00Z | db-1 | 0.0 ms | 2 min | ok',
        '2027-01-03T03:00:00Z | db-1 | 0.0 ms | 0.0 ms | failed: exit code 3',
        '2027-01-04T03:00:00Z | db-1 | 4.0 s | 0.0 ms | cut off',
        'nightly is due at 0 3 * * * UTC, next: 2027-01-05T03:00:00Z',
      ],
    );
    await using elector = startHerald([
      ...['elector', '--id', 'a', '--listen', '127.0.0.1:0', '--etcd', etcd.endpoint],
      ...['--election', 'payments', '--check', 'off'],
    ]);
    const address = String((await elector.logged('elector ready'))['address']);
    const fromElector = await ask('nightly', '--join', address);
    assert.equal(fromElector.stdout, fromEtcd.stdout, fromElector.stderr);
    const unknown = await ask('weekly', '--join', address);
    assert.deepEqual([unknown.exit, unknown.stdout], [4, 'nobody has run a job in weekly yet']);
  });

  test('lists all jobs, and ends with 5 while one is overdue or failed and not held', async () => {
    const there = ['--etcd', etcd.endpoint, '--cluster', 'listed'];
    const json = async (...words: readonly string[]) => {
      const { exit, stdout } = await ask(...words, ...there, '--json');
      return {
        exit,
        ...(JSON.parse(stdout) as { overdue?: boolean; jobs?: Record<string, unknown>[] }),
      };
    };
    const put = (key: string, value: string) => etcd.ctl('put', `herald/listed/${key}`, value);
    const { runs, ...job } = JSON.parse(record) as { runs: object[] };
    await put('.lineage', 'the mark');
    await put(
      '.jobs/missed',
      JSON.stringify({ ...job, runs: runs.slice(0, 1) }).replaceAll('2027', '2020'),
    );
    const listed = await ask(...there);
    assert.equal(listed.exit, 5);
    assert.match(
      listed.stdout,
      /^missed +2020-01-02T03:00:00Z on db-1 +ok +2020-01-03T03:00:00Z, overdue by \d+ days +0 3 /m,
    );
    assert.equal((await json('missed')).overdue, true);

    const held = await ask('missed', '--hold', ...there);
    assert.match(held.stdout, /^missed is due at 0 3 \* \* \* UTC, held by \S+@\S+ since 20/m);
    assert.match(held.stderr, /"herald once" of version 0.2 or earlier ignores a hold/);
    const { exit, jobs = [] } = await json();
    assert.deepEqual([exit, jobs.map(({ overdue }) => overdue)], [0, [false]]);

    await put(
      '.jobs/failing',
      JSON.stringify({ ...job, runs: runs.slice(0, 2) }).replaceAll('2027', '2999'),
    );
    assert.equal((await json()).exit, 5);
    await put('.jobs/damaged', '{"herald":2}');
    const { stdout } = await ask(...there);
    assert.match(
      stdout,
      /^damaged +unreadable\nfailing .* failed: exit code 3 .*\nmissed .*\n.*damaged holds no record/m,
    );
  });

  test('an elector takes the orders, and logs who gave them', async () => {
    await using elector = startHerald([
      ...[
        'run',
        '--id',
        'a',
        '--listen',
        '127.0.0.1:0',
        '--log-level',
        'info',
        '--etcd',
        etcd.endpoint,
        '--cluster',
        'ordered',
      ],
      ...['--election', 'yearly', '--schedule', '@yearly', '--', 'sh', '-c', 'exit 3'],
    ]);
    const join = ['--join', String((await elector.logged('elector ready'))['address'])];
    await elector.logged('waiting for the next run');
    assert.equal((await ask('yearly', '--now', ...join)).exit, 0);
    const { by, order } = await elector.logged('order for a job taken from an operator');
    assert.equal(order, 'run');
    assert.match(String(by), /^127\.0\.0\.1/);
    await elector.logged('run ended');
    const listed = await ask(...join);
    assert.equal(listed.exit, 5);
    assert.match(listed.stdout, /^yearly .* on a +failed: exit code 3 /m);
    assert.match(
      (await ask('yearly', '--hold', ...join)).stdout,
      /Z, ordered by 127.*\n.* held by 127/,
    );
    const refused = await ask('yearly', '--now', ...join);
    assert.equal(refused.exit, 1);
    assert.match(refused.stderr, /Release it first: herald runs yearly --release/);
  });

  test('an order needs one name, and comes alone', async () => {
    const [nameless, both] = await Promise.all([ask('--hold'), ask('nightly', '--hold', '--now')]);
    assert.deepEqual([nameless.exit, both.exit], [2, 2]);
    assert.match(nameless.stderr, /name one election, as in "herald runs nightly --hold"/);
    assert.match(both.stderr, /--now: cannot be combined with --hold/);
  });

  test('--forget lets due times count from now on', async () => {
    const before = Date.now();
    const { exit, stdout } = await ask('nightly', '--etcd', etcd.endpoint, '--forget', '--json');
    assert.equal(exit, 0);
    const { nextDueMs, runs } = JSON.parse(stdout) as { nextDueMs: number; runs: unknown[] };
    assert.deepEqual(runs, []);
    assert.ok(nextDueMs > before && nextDueMs < before + 2 * 86_400_000);
  });
});
