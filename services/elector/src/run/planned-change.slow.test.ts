/**
 * A planned change during a run of `herald run --schedule` and `herald once`. Each job has one due time, which has
 * come.
 */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { parseElectionName } from '@herald/core';
import { eventually, processRuns, startHerald, type Program } from '@herald/testbed';
import { formatJob, jobKey, readJob } from '../jobs/record.ts';
import { RunScene, skip } from '../test-support/run-scene.ts';

const schedule = '0 0 1 1 *';
const record = formatJob({ schedule, timezone: 'UTC', lineage: 0, sinceMs: 0, runs: [] });
/** Waits for a file, and exits with the code in it. `$1` is what it does on SIGTERM. */
const command = `trap "echo asked; $1" TERM; echo begun
  while ! [ -s "$0" ]; do sleep 0.1; done; exit "$(cat "$0")"`;

describe('P12: a planned change during a run', { skip, concurrency: 3 }, () => {
  let scene: RunScene;
  let jobCount = 0;
  before(async () => {
    scene = await RunScene.start();
  });
  after(() => scene[Symbol.asyncDispose]());

  async function newJob() {
    const cluster = `j${++jobCount}`;
    const key = jobKey(`herald/${cluster}`, parseElectionName('nightly'));
    await scene.etcd.ctl('put', key, record);
    const file = join(scene.folder, cluster);
    const words = {
      run: ['run', '--election', 'nightly', '--listen', '127.0.0.1:0', '--retry'],
      once: ['once', 'nightly'],
    };
    return {
      start: (kind: keyof typeof words, id: string, finishTimeout = '1h', onTerm = 'exit 0') =>
        startHerald([
          ...[...words[kind], '--etcd', scene.etcd.endpoint, '--cluster', cluster, '--id', id],
          ...['--schedule', schedule, '--finish-timeout', finishTimeout, '--ttl', '10m'],
          ...['--stop-timeout', '1m', '--log-level', 'info'],
          ...['--', 'sh', '-c', command, file, onTerm],
        ]),
      finish: (exitCode: number) => writeFile(file, String(exitCode)),
      results: async () => {
        const [held] = await scene.etcd.keys(key);
        return readJob(held?.value ?? '')?.runs.map(({ by, result }) => `${by} ${result}`);
      },
      inLine: (count: number) =>
        eventually(`${count} candidates`, async () => {
          return (await scene.etcd.keys(`herald/${cluster}/nightly/`)).length === count;
        }),
    };
  }
  const wasAsked = ({ lines }: Program): boolean => lines.some(({ msg }) => msg === 'asked');

  for (const change of ['SIGTERM', 'SIGINT', 'step-down', 'pause'] as const) {
    test(`${change} lets it finish, and the next leader does not repeat it`, async () => {
      const { finish, inLine, results, start } = await newJob();
      await using first = start('run', 'a');
      await first.logged('begun');
      await using next = start('run', 'b');
      await inLine(2);
      const address = String((await first.logged('elector ready'))['address']);
      const isSignal = change === 'SIGTERM' || change === 'SIGINT';
      const whom =
        change === 'pause'
          ? ['a', '--join', address]
          : ['--elector', address, '--election', 'nightly'];
      await using operator = isSignal ? undefined : startHerald([change, ...whom]);
      if (isSignal) first.signal(change);
      await first.logged('waiting before the hand-over');
      await finish(0);
      assert.equal(await (operator ?? first).ended(), 0, operator?.stderr);
      await next.logged('waiting for the next run');
      assert.deepEqual([await results(), wasAsked(first)], [['a ok'], false]);
    });
  }

  test('"herald once" lets it finish, records it, and ends with its exit code', async () => {
    const { finish, results, start } = await newJob();
    await using only = start('once', 'a');
    await only.logged('begun');
    only.signal('SIGTERM');
    await only.logged('waiting before the hand-over');
    await finish(3);
    assert.equal(await only.ended(), 3);
    assert.deepEqual([await results(), wasAsked(only)], [['a failed'], false]);
  });

  for (const [kind, exitCode] of [
    ['run', 0],
    ['once', 1],
  ] as const) {
    test(`"herald ${kind}" cuts it off after --finish-timeout, even if it then ends with 0`, async () => {
      const { finish, results, start } = await newJob();
      await using first = start(kind, 'a', '100ms');
      await first.logged('begun');
      first.signal('SIGTERM');
      assert.equal(await first.ended(), exitCode, first.stderr);
      assert.ok(wasAsked(first));
      await finish(0);
      await using next = start('run', 'b');
      await next.logged('waiting for the next run');
      assert.deepEqual(await results(), ['a cut-off', 'b ok']);
    });

    test(`a second signal to "herald ${kind}" skips both waits`, async () => {
      const { inLine, start } = await newJob();
      await using only = start(kind, 'a', '1h', ':');
      const pid = Number((await only.logged('command starts'))['pid']);
      await only.logged('begun');
      // A signal that follows the first immediately counts as the same signal.
      await eventually('a second signal to count', () => {
        only.signal('SIGTERM');
        return only.stderr.includes('second signal');
      });
      await inLine(0);
      assert.equal(await processRuns(pid), false);
      assert.equal(await only.ended(), 128 + 15);
    });
  }
});
