import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { IRequestOp, ITxnRequest, IWatchResponse } from 'etcd3';
import { EtcdModel, type EtcdModelOptions } from './index.ts';
import { allKeys, compareRandomCalls } from './test-support/random-calls.ts';
import { comparable, Twins } from './test-support/twins.ts';

const key = Buffer.from('k');
const read: IRequestOp = { request_range: { key } };
const write = (lease = '0'): ITxnRequest => ({ success: [{ request_put: { key, lease } }] });
const erase: ITxnRequest = { success: [{ request_delete_range: { key } }] };

describe('the model and a real etcd', () => {
  let twins: Twins;
  before(async () => {
    twins = await Twins.start();
  });
  after(() => twins[Symbol.asyncDispose]());

  test('seeded transactions, leases, watches and compactions get the same answers', async () => {
    await compareRandomCalls(twins, 1, 120);
  });

  test('malformed transactions get the same refusals', async () => {
    const reads = (count: number) => Array.from({ length: count }, () => read);
    const nested = (count: number) => [read, { request_txn: { success: reads(count) } }];
    const cases: [IRequestOp[], RegExp][] = [
      [reads(128), /^ok/],
      [reads(129), /too many operations/],
      [nested(126), /^ok/],
      [nested(127), /too many operations/],
      [[{ request_range: {} }], /key is not provided/],
      [[{ request_put: { key, lease: '1', ignore_lease: true } }], /lease is provided/],
      [[{ request_txn: erase }, { request_txn: write() }], /duplicate key/],
      [[{ request_txn: write() }, { request_txn: erase }], /^ok/],
    ];
    for (const [success, outcome] of cases) {
      assert.match(await twins.call(['txn', { success }]), outcome);
    }
  });

  test('a stale answer is what etcd answered at that revision', async () => {
    const request = { success: [{ request_range: allKeys }] };
    const answers: unknown[] = [];
    for (const change of [write(), write(), erase, write()]) {
      await twins.call(['txn', change]);
      answers.unshift(comparable(await twins.real.call('txn', request)));
    }
    const stale = answers.map((_, back) => comparable(twins.model.staleTxn(request, back)));
    assert.deepEqual(stale, answers);
  });
});

/** For what a test cannot make a real etcd do at a given moment. */
describe('the model alone', () => {
  function start(options: Partial<EtcdModelOptions> = {}) {
    const clock = { nowMs: 0 };
    return { clock, model: new EtcdModel({ nowMs: () => clock.nowMs, ...options }) };
  }

  test('an expired lease keeps its keys until it is revoked, and cannot be renewed', () => {
    const { clock, model } = start();
    const { ID } = model.leaseGrant({ TTL: 5 });
    model.txn(write(ID));
    clock.nowMs = 4_999;
    model.expireLeases();
    assert.equal(model.leaseKeepAlive({ ID }).TTL, '5');
    clock.nowMs = 9_999;
    assert.equal(model.leaseKeepAlive({ ID }).TTL, '0');
    assert.equal(model.keysUnder('k')[0]?.leaseId, BigInt(ID));
    model.expireLeases();
    assert.deepEqual([model.keysUnder(''), model.leaseIds()], [[], []]);
  });

  test('a new leader gives every lease its TTL and an election timeout', () => {
    const { clock, model } = start();
    const { ID, header } = model.leaseGrant({ TTL: 5 });
    clock.nowMs = 5_100;
    model.changeLeader();
    assert.equal(model.leaseEndsAtMs(BigInt(ID)), 11_100);
    assert.equal(Number(model.status().header.raft_term), Number(header.raft_term) + 1);
  });

  test('a transaction lags only if all its ranges are serializable, and never past the compaction', () => {
    const { model } = start();
    const local = { request_range: { key, serializable: true } };
    const revisionOf = (...success: IRequestOp[]) => model.txn({ success }).header.revision;
    for (let count = 0; count < 4; count++) model.txn(write());
    model.lagRevisions = 2;
    assert.deepEqual([revisionOf(local), revisionOf(local, read)], ['3', '5']);
    model.compact();
    model.txn(write());
    assert.equal(revisionOf(local), '5');
  });

  test('listeners see each change after its commit, and cancelled or dropped watches see none', () => {
    const { model } = start();
    const seen: unknown[] = [];
    const note = ({ events }: IWatchResponse) => seen.push(...events);
    model.watch({ key }, note);
    model.restart();
    model.watch({ key }, note)();
    model.onChange(({ value, revision }) => seen.push([value?.length, revision, model.revision]));
    model.txn(write());
    model.txn(erase);
    assert.deepEqual(seen, [
      [0, 2n, 2n],
      [undefined, 3n, 3n],
    ]);
  });

  test('the stricter checks of newer versions refuse the user, but not root', () => {
    const { model } = start({ checksTokenOnRenewal: true, isStatusForRoot: true });
    model.setPassword('secret');
    const { token } = model.authenticate({ password: 'secret' });
    assert.throws(() => model.status({}, token), /permission denied/);
    assert.throws(() => model.leaseKeepAlive({ ID: 1 }, 'forged'), /invalid auth token/);
    assert.equal(model.leaseKeepAlive({ ID: 1 }, token).TTL, '0');
    assert.equal(model.asRoot(() => model.status()).header.revision, '1');
    assert.throws(() => model.txn(write()), /user name is empty/);
  });

  test('a snapshot can be restored twice, and lease ids do not repeat', () => {
    const { model } = start();
    const snapshot = model.snapshot();
    const ids = [1, 2].map(() => {
      model.restore(snapshot);
      assert.equal(model.txn(write()).header.revision, '2');
      return model.leaseGrant({ TTL: 5 }).ID;
    });
    assert.notEqual(ids[0], ids[1]);
  });
});
