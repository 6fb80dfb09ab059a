/** `herald once` works beside electors of the first release, which do not know candidates that are not members. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually, startEtcd, startHerald, temporaryFolder, type Program } from '@herald/testbed';
import { buildCommit, hasCommit, programOf } from '../deploy/earlier-build.ts';
import { commitOf } from '../deploy/releases.ts';

const commit = commitOf('0.1.0');

test(`"herald once" leads before and after electors of ${commit}, and disturbs nobody`, async (t) => {
  if (!(await hasCommit(commit))) {
    t.skip('NOT RUN, since this clone has no history');
    return;
  }
  await using folder = await temporaryFolder('herald-earlier');
  const build = await buildCommit(commit, folder.path);
  await using etcd = await startEtcd();
  const elector = (id: string): Program =>
    startHerald(
      [
        ...['elector', '--id', id, '--listen', '127.0.0.1:0', '--check', 'off'],
        ...['--etcd', etcd.endpoint, '--election', 'nightly'],
      ],
      {},
      { program: programOf(build) },
    );
  /** Starts a job that runs until a file named `id` exists. */
  const once = (id: string, schedule: string): Program =>
    startHerald([
      ...['once', 'nightly', '--schedule', schedule, '--etcd', etcd.endpoint, '--id', id, '--'],
      ...['sh', '-c', 'echo runs; while ! [ -e "$0" ]; do sleep 0.1; done', join(folder.path, id)],
    ]);
  const runs = (process: Program): Promise<unknown> =>
    eventually('its command', () => process.stdout === 'runs');
  const end = async (process: Program, id: string): Promise<void> => {
    await writeFile(join(folder.path, id), '');
    assert.deepEqual([await process.ended(), process.stderr], [0, '']);
  };

  // Half a year ago, so that the second job has a later due time on any day.
  const month = ((new Date().getUTCMonth() + 6) % 12) + 1;
  // There is no other candidate, so its key names an address where nobody listens.
  await using first = once('first', `0 0 1 ${month} *`);
  await runs(first);
  await using a = elector('a');
  await using b = elector('b');
  for (const each of [a, b]) await each.logged('elector ready');
  await eventually('somebody to speak for it', () =>
    [a, b].some(({ lines }) => lines.some(({ leaderId }) => leaderId === 'first')),
  );
  await end(first, 'first');
  const [leader, next] = await eventually('one of the two to lead', () => {
    const isLeading = ({ lines }: Program): boolean =>
      lines.some(({ msg }) => msg === 'leadership started');
    return isLeading(a) ? [a, b] : isLeading(b) && [b, a];
  });

  // This candidate is behind both electors, and its key names a running elector.
  await using second = once('second', '0 0 * * *');
  const inLine = (count: number): Promise<unknown> =>
    eventually(`${count} candidates`, async () => {
      return (await etcd.keys('herald/default/nightly/')).length === count;
    });
  await inLine(3);
  const lost = [a, b].flatMap(({ lines }) => lines.filter(({ msg }) => msg === 'cannot join'));
  assert.ok(lost.every(({ address }) => address === 'herald-once.invalid:1'));
  for (const each of [leader, next]) {
    each.signal('SIGTERM');
    await each.ended();
  }
  await runs(second);
  await end(second, 'second');
});
