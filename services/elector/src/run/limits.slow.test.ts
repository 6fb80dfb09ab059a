/**
 * Jobs on machines that are at a limit of the system. The limit is that of open files, because
 * unlike that of processes it also binds root.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test, type TestContext } from 'node:test';
import { parseElectionName } from '@herald/core';
import {
  eventually,
  needsLinux,
  runProgram,
  startEtcd,
  startHerald,
  type EtcdServer,
  type Program,
} from '@herald/testbed';
import { formatJob, jobKey, readJob } from '../jobs/record.ts';

const schedule = '0 0 1 1 *';
const record = formatJob({ schedule, timezone: 'UTC', lineage: 0, sinceMs: 0, runs: [] });
const skip = needsLinux('prlimit');

async function limitFiles({ pid }: Program, count: number): Promise<void> {
  const { stderr } = await runProgram(['prlimit', `--pid=${pid}`, `--nofile=${count}:`]);
  assert.equal(stderr, '');
}

describe('P11: a job at a limit of the system', { skip, concurrency: 2 }, () => {
  let etcd: EtcdServer;
  let clusterCount = 0;
  before(async () => {
    etcd = await startEtcd();
  });
  after(() => etcd[Symbol.asyncDispose]());

  /** A run is due. The replicas `a` and `b` wait in this order, until `open` ends the leader before them. */
  async function newJob(t: TestContext, verb: 'run' | 'once') {
    const cluster = `limits-${++clusterCount}`;
    const key = jobKey(`herald/${cluster}`, parseElectionName('nightly'));
    await etcd.ctl('put', key, record);
    const common = ['--etcd', etcd.endpoint, '--cluster', cluster];
    const member = ['--election', 'nightly', '--listen', '127.0.0.1:0'];
    let count = 0;
    const start = async (words: readonly string[]): Promise<Program> => {
      const program = startHerald(words);
      t.after(() => program[Symbol.asyncDispose]());
      count++;
      await eventually(`${count} candidates`, async () => {
        return (await etcd.keys(`herald/${cluster}/nightly/`)).length === count;
      });
      return program;
    };
    const replica = (id: string): Promise<Program> =>
      start([
        ...[verb, ...(verb === 'run' ? member : ['nightly']), ...common, '--id', id],
        ...['--schedule', schedule, '--', 'printenv', 'HERALD_ATTEMPT'],
      ]);
    const first = await start(['elector', ...member, ...common, '--id', 'first', '--check', 'off']);
    const [a, b] = [await replica('a'), await replica('b')];
    const results = (length: number): Promise<readonly string[]> =>
      eventually(`${length} results`, async () => {
        const runs = (await etcd.keys(key)).flatMap(({ value }) => readJob(value)?.runs ?? []);
        const ended = runs.filter(({ result }) => result !== undefined);
        return (
          ended.length === length &&
          ended.map((run) => `${run.by} ${run.result} ${run.detail}`.trim())
        );
      });
    /** Makes the run due again, for the next leader. */
    const reset = () => etcd.ctl('put', key, record);
    return { a, b, open: () => first.signal('SIGTERM'), reset, results };
  }

  test('the leader leaves the run to a standby, and runs the job once it has recovered', async (t) => {
    const { a, b, open, reset, results } = await newJob(t, 'run');
    await limitFiles(a, 3);
    open();
    assert.deepEqual(await results(1), ['b ok']);
    assert.match(String((await a.logged('the run is left to a standby'))['reason']), /EMFILE/);
    await limitFiles(a, 1_024);
    await reset();
    b.signal('SIGTERM');
    assert.deepEqual(await results(1), ['a ok']);
  });

  test('"herald once" leaves the run to another machine, and exits with 0', async (t) => {
    const { a, b, open, results } = await newJob(t, 'once');
    await limitFiles(a, 3);
    open();
    assert.deepEqual(await results(1), ['b ok']);
    assert.deepEqual([await a.ended(), a.stdout, await b.ended(), b.stdout], [0, '', 0, '1']);
  });

  for (const verb of ['run', 'once'] as const) {
    test(`if no replica of "herald ${verb}" can start the command, the failure is recorded`, async (t) => {
      const { a, b, open, results } = await newJob(t, verb);
      for (const replica of [a, b]) await limitFiles(replica, 3);
      open();
      assert.match((await results(1)).join(), /^a failed .*EMFILE/);
      await eventually('a report', () => /(cannot be started: |threw an error).*/.test(a.stderr));
      if (verb === 'once') assert.deepEqual([await a.ended(), await b.ended()], [126, 0]);
    });
  }
});
