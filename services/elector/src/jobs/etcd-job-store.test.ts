/** The record of a job in a real etcd: who may write it, and when. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { parseElectionName } from '@herald/core';
import { startEtcd, type EtcdServer } from '@herald/testbed';
import { Etcd } from '../etcd/etcd.ts';
import { createKey } from '../test-support/create-key.ts';
import { EtcdJobStore } from './etcd-job-store.ts';
import type { JobRecord } from './record.ts';

const record: JobRecord = {
  schedule: '0 3 * * *',
  timezone: 'UTC',
  lineage: 0,
  sinceMs: 0,
  runs: [],
};

describe('the record of a job', { concurrency: true }, () => {
  let server: EtcdServer;
  let etcd: Etcd;
  before(async () => {
    server = await startEtcd();
    etcd = new Etcd({ endpoints: [server.endpoint], callTimeoutMs: 9_000, random: Math.random });
  });
  after(async () => {
    etcd[Symbol.dispose]();
    await server[Symbol.asyncDispose]();
  });

  /** Two leaders of one election, as a faulty etcd could produce them. */
  const twoLeaders = async (clusterPath: string) => {
    const mark = { key: `${clusterPath}/.lineage`, modRevision: 0n };
    const created = { key: mark.key, value: 'the mark', leaseId: 0n };
    const { modRevision: markRevision } = await createKey(etcd, created);
    const accepted = { clusterId: '', lineage: 0, revision: 0n, markRevision };
    const lineageTracker = { accepted, markKey: mark.key, rememberWrite: () => undefined };
    const leader = async (name: string) => {
      const key = { key: `${clusterPath}/nightly/${name}`, value: name, leaseId: 0n };
      const own = await createKey(etcd, key, { ...mark, modRevision: markRevision });
      const election = parseElectionName('nightly');
      const store = new EtcdJobStore({
        clusterPath,
        election,
        etcd,
        lineageTracker,
        line: () => [own],
      });
      return { own, store, token: { lineage: 0, epoch: own.createRevision } };
    };
    return { a: await leader('a'), b: await leader('b'), lineageTracker };
  };

  test('P11: if two leaders claim at the same revision, only one succeeds', async () => {
    const { a, b } = await twoLeaders('both');
    for (let count = 0; count < 20; count++) {
      const [held, same] = [await a.store.read(), await b.store.read()];
      assert.deepEqual(held, same);
      const claims = await Promise.allSettled([
        a.store.write({ record }, held, a.token),
        b.store.write({ record }, held, b.token),
      ]);
      assert.deepEqual(claims.map(({ status }) => status).sort(), ['fulfilled', 'rejected']);
      const refused = claims.find((claim) => claim.status === 'rejected');
      assert.equal((refused?.reason as { code?: string }).code, 'FENCED');
    }
  });

  test('P11: a leader claims nothing if its key is gone, or if etcd has another history', async () => {
    const { a, b, lineageTracker } = await twoLeaders('late');
    const held = await a.store.read();
    await etcd.remove(a.own.key, a.own);
    await assert.rejects(a.store.write({ record }, held, a.token), { code: 'FENCED' });
    const changed = await b.store.write({ record }, held, b.token);
    assert.deepEqual(await b.store.read(), changed);
    assert.deepEqual(changed.record, record);
    await etcd.putMark(
      lineageTracker.markKey,
      lineageTracker.accepted.markRevision,
      'another mark',
    );
    await assert.rejects(b.store.write({ record }, changed, b.token), { code: 'FENCED' });
  });

  test('P11.1: a leader of an earlier lineage claims nothing, although a key has its epoch', async () => {
    const { a, lineageTracker } = await twoLeaders('raised');
    lineageTracker.accepted.lineage = 1;
    const held = await a.store.read();
    await assert.rejects(a.store.write({ record }, held, a.token), { code: 'FENCED' });
    await a.store.write({ record }, held, { ...a.token, lineage: 1 });
  });

  test('P11.5: a claim fails if an order was given since the read', async () => {
    const { a } = await twoLeaders('ordered');
    const held = await a.store.read();
    await etcd.putIf({ key: 'ordered/.jobs/.orders/nightly', value: '{"herald":2}' }, []);
    await assert.rejects(a.store.write({ record }, held, a.token), { code: 'FENCED' });
    await assert.rejects(a.store.read(), { code: 'JOB_REFUSED' }, 'it may be a hold');
  });

  test('an unreadable record is not treated as missing', async () => {
    const { a } = await twoLeaders('later-format');
    await etcd.putIf({ key: 'later-format/.jobs/nightly', value: '{"herald":2}' }, []);
    const message = /holds no record of runs .* herald runs nightly --forget$/;
    await assert.rejects(a.store.read(), { code: 'JOB_REFUSED', message });
  });
});
