import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, startEtcd } from '@herald/testbed';
import { runtimeOf } from '../candidacy.ts';
import { ConditionScene, leading } from '../test-support/condition-scene.ts';
import { processClock } from '../time/clock.ts';
import { beforeItServed, isFailedStart, watchStarts } from './failed-start.ts';

test('K14: a start has failed if the command failed at once, or never served', () => {
  const late = 'its command was killed, because it did not serve within 45 s';
  for (const [end, ledMs, expected] of [
    [{ exitCode: 1 }, 9_000, true],
    [{ exitCode: 1, detail: beforeItServed }, 30_000, true],
    [{ detail: `answered 503; ${late}` }, 45_000, true],
    [{ detail: 'failed trial: it did not pass its check within 15 s' }, 15_000, true],
    [{ exitCode: 1 }, 11_000, false],
    [{ exitCode: 0 }, 100, false],
    [{ exitCode: 124 }, 5_000, false],
    [{ detail: 'answered 503; its command was killed' }, 5_000, false],
    [{ detail: 'kernel update' }, 100, false],
  ] as const)
    assert.equal(isFailedStart(end, ledMs), expected, JSON.stringify(end));
});

test('K14: a failed start outlasts a restart of its elector, and ends when that has led', async () => {
  await using etcd = await startEtcd();
  await using scene = new ConditionScene(etcd, 'failed-start');
  const first = await leading(await scene.start());
  const two = await scene.start({ id: 'two' });
  await eventually('a standby', () => first.election('a').line.length === 2);
  const cause = { code: 'program-exited', exitCode: 1 } as const;
  await runtimeOf(first.election('a')).handOver('its command ended', {
    waitsFor: 'cleanup',
    cause,
  });
  const { election } = first.election('a');
  await eventually('the cause in the history', async () => {
    return (await two.leaderships(election)).leaderships[0]?.end?.exitCode === 1;
  });
  await first.close();

  const one = await scene.start();
  const candidacy = one.election('a');
  const history = () => one.leaderships(election);
  void watchStarts(runtimeOf(candidacy), {
    clock: processClock,
    history,
    signal: one.member.closing,
  });
  await scene.untilReported(one, 'FAILED_START', /exited with 1/);
  await (await leading(two)).election('a').stepDown();
  await (await leading(one)).election('a').stepDown();
  await eventually('it is on standby', () => candidacy.state === 'waiting');
  assert.equal(runtimeOf(candidacy).conditions.find('FAILED_START', election), undefined);
});
