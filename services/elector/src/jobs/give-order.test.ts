import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseElectionName, parseNodeId } from '@herald/core';
import { markKey } from '../lineage/index.ts';
import { etcdOver, MemoryKeys } from '../memory/stand-ins.ts';
import { forgetRuns } from './give-order.ts';
import { formatJob, jobKey } from './record.ts';

const election = parseElectionName('nightly');
const dueMs = Date.parse('2030-01-01T03:00:00Z');

/** The next due time after the run of `dueMs` was forgotten on a machine whose clock shows `nowMs`. */
async function nextAfterForgetting(nowMs: number): Promise<number | undefined> {
  const etcd = etcdOver(new MemoryKeys());
  const runs = [{ dueMs, attempt: 1, by: parseNodeId('a'), epoch: 1n, begunMs: dueMs }];
  const record = { schedule: '0 3 * * *', timezone: 'UTC', lineage: 0, sinceMs: 0, runs };
  await etcd.putIf({ key: markKey('test'), value: '' }, []);
  await etcd.putIf({ key: jobKey('test', election), value: formatJob(record) }, []);
  return (await forgetRuns({ clusterPath: 'test', election, etcd }, nowMs)).nextDueMs;
}

test('P11.3: forgetting on a machine whose clock is a little behind repeats no due time', async () => {
  assert.equal(await nextAfterForgetting(dueMs - 20_000), dueMs + 86_400_000);
});

test('P11.8: the due time of a run that a wrong clock has dated ahead is due again', async () => {
  assert.equal(await nextAfterForgetting(dueMs - 120_000), dueMs);
});
