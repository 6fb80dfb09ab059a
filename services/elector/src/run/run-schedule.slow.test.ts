/**
 * `herald run --schedule` with real commands. Each job's record starts long ago, and its schedule
 * is due once a year, so exactly one run is due.
 */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { parseElectionName } from '@herald/core';
import {
  eventually,
  startEtcd,
  startHerald,
  temporaryFolder,
  type EtcdServer,
  type Program,
} from '@herald/testbed';
import { formatJob, jobKey, readJob, type Run } from '../jobs/record.ts';

const schedule = '0 0 1 1 *';
const due = `${new Date().getUTCFullYear()}-01-01T00:00:00Z`;
const record = formatJob({ schedule, timezone: 'UTC', lineage: 0, sinceMs: 0, runs: [] });
const skip = process.platform === 'linux' ? false : 'the commands use flock of Linux';

/**
 * Prints "overlap" if another copy runs. Waits for the file `$0`, and exits with the code in it.
 */
const command = `exec 9>"$0.lock"; flock -n 9 || { echo overlap; exit 1; }
  trap 'exit 129' HUP
  echo "due $HERALD_DUE, attempt $HERALD_ATTEMPT, epoch $HERALD_EPOCH"
  while ! [ -s "$0" ]; do sleep 0.1; done
  exit "$(cat "$0")"`;

describe('P11: a command that is due', { skip, concurrency: 3 }, () => {
  let etcd: EtcdServer;
  let folder: string;
  before(async () => {
    etcd = await startEtcd();
    folder = (await temporaryFolder('herald-job')).path;
  });
  after(async () => {
    await etcd[Symbol.asyncDispose]();
  });

  const newJob = async (name: string) => {
    const key = jobKey(`herald/${name}`, parseElectionName('nightly'));
    await etcd.ctl('put', key, record);
    const file = join(folder, name);
    const start = (id: string, ...options: readonly string[]): Program =>
      startHerald([
        ...['run', '--etcd', etcd.endpoint, '--cluster', name, '--id', id, '--ttl', '5s'],
        ...['--listen', '127.0.0.1:0', '--election', 'nightly', '--schedule', schedule, ...options],
        ...['--log-level', 'info', '--', 'sh', '-c', command, file],
      ]);
    const runs = async (): Promise<readonly Run[]> => {
      const [held] = await etcd.keys(key);
      return readJob(held?.value ?? '')?.runs ?? [];
    };
    const inLine = (count: number): Promise<unknown> =>
      eventually(`${count} candidates`, async () => {
        return (await etcd.keys(`herald/${name}/nightly/`)).length === count;
      });
    return { file, inLine, runs, start };
  };
  const begun = (process: Program, attempt = 1): Promise<unknown> =>
    eventually(`attempt ${attempt} of its command`, () =>
      process.lines.some(({ msg = '' }) => msg.startsWith(`due ${due}, attempt ${attempt}, `)),
    );

  test('gets no SIGHUP, although it has a handler', async () => {
    const { file, runs, start } = await newJob('hang-up');
    await using only = start('a');
    await begun(only);
    only.signal('SIGHUP');
    await only.logged('signal not passed on');
    await writeFile(file, '0');
    assert.equal(await eventually('its result', async () => (await runs())[0]?.result), 'ok');
  });

  test('runs once, and its elector keeps leading, whatever its exit code', async () => {
    const { file, inLine, runs, start } = await newJob('once');
    await using first = start('a');
    await begun(first);
    await using next = start('b');
    await inLine(2);
    await writeFile(file, '3');
    await first.logged('waiting for the next run');
    const [run, ...others] = await runs();
    assert.deepEqual([run?.by, run?.result, run?.detail], ['a', 'failed', 'exit code 3']);
    first.signal('SIGTERM');
    assert.equal(await first.ended(), 0);
    await next.logged('waiting for the next run');
    assert.deepEqual([others, (await runs()).length], [[], 1], 'the next leader had nothing to do');
  });

  test('is cut off with "herald run", before the next leader reports it and continues', async () => {
    const { inLine, runs, start } = await newJob('killed');
    await using first = start('a');
    await begun(first);
    await using next = start('b');
    await inLine(2);
    first.signal('SIGKILL');
    const report = await next.logged('run was cut off');
    assert.deepEqual([report['by'], report['due']], ['a', due.replace('Z', '.000Z')]);
    await next.logged('waiting for the next run');
    assert.deepEqual(
      (await runs()).map(({ by, result }) => [by, result]),
      [['a', 'cut-off']],
    );
  });

  test('runs again with --retry, once all its processes have ended', async () => {
    const { file, inLine, start } = await newJob('retried');
    await using first = start('a', '--retry');
    await begun(first);
    await using next = start('b', '--retry');
    await inLine(2);
    first.signal('SIGKILL');
    await begun(next, 2);
    await writeFile(file, '0');
    await next.logged('run ended', ({ result }) => result === 'ok');
    assert.ok(![first, next].some(({ lines }) => lines.some(({ msg }) => msg === 'overlap')));
  });
});
