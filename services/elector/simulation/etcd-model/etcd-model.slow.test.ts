/** The model against a real etcd, in what takes time: expiry, authentication, a restart, a restore and a long run. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { ILeaseTimeToLiveResponse, IStatusResponse } from 'etcd3';
import { eventually } from '@herald/testbed';
import { allKeys, compareRandomCalls, put, readAll } from './test-support/random-calls.ts';
import { noToken, Twins, type Call, type Token, type TwinOptions } from './test-support/twins.ts';

const user = { username: 'elector', password: 'first' };

/**
 * A real lease or token ended because the machine was busy, so the run proves nothing about the
 * model.
 */
class TooSlow extends Error {}

/** Repeats the scenario on a new etcd for as long as it is too slow. */
async function withTwins(options: TwinOptions, scenario: (twins: Twins) => Promise<void>) {
  const attempt = async () => {
    await using twins = await Twins.start(options);
    await scenario(twins);
    return true;
  };
  const unlessTooSlow = (error: unknown) => {
    if (error instanceof TooSlow) return false;
    throw error;
  };
  await eventually('a run that is in time', () => attempt().catch(unlessTooSlow), {
    timeoutMs: 300_000,
  });
}

async function before<Result>(deadlineMs: number, act: () => Promise<Result>): Promise<Result> {
  return act().finally(() => {
    if (performance.now() >= deadlineMs) throw new TooSlow();
  });
}

async function realSecondsLeft({ real }: Twins, ID: string): Promise<number> {
  return Number(((await real.call('leaseTimeToLive', { ID })) as ILeaseTimeToLiveResponse).TTL);
}

/** Grants a long lease with a key, and lets three of its seconds pass on both sides. */
async function grantAndAge(twins: Twins, ID: string): Promise<void> {
  await twins.call(['leaseGrant', { ID, TTL: 900 }]);
  await twins.call(put('aged', ID));
  await eventually('the lease to age', async () => (await realSecondsLeft(twins, ID)) < 897);
  twins.nowMs += 3_000;
}

/** etcd set the lease's deadline at some moment of `act`, so its answer lies between two answers of the model. */
async function compareDeadline(twins: Twins, ID: string, act: () => Promise<unknown>) {
  const modelSecondsLeft = () => Number(twins.model.leaseTimeToLive({ ID }).TTL);
  const startMs = performance.now();
  await act();
  const real = await realSecondsLeft(twins, ID);
  const most = modelSecondsLeft();
  twins.nowMs += performance.now() - startMs;
  const least = modelSecondsLeft();
  assert.ok(
    least <= real && real <= most,
    `etcd has ${real} s left, the model ${least} to ${most}`,
  );
}

async function switchAuthenticationOn(twins: Twins): Promise<Token> {
  await twins.server.admitOnly(user);
  twins.model.setPassword(user.password);
  await twins.alignLogs();
  return twins.signIn(user.username, user.password);
}

/** Every kind of call with that token. Resolves with the outcome of a read. */
async function compareAllCalls(twins: Twins, token: Token): Promise<string> {
  const calls: Call[] = [
    ['leaseGrant', { ID: '21', TTL: 900 }],
    put('k', '21'),
    ['leaseKeepAlive', { ID: '21' }],
    ['leaseTimeToLive', { ID: '21' }],
    ['leaseRevoke', { ID: '21' }],
    ['leaseRevoke', { ID: '22' }],
    ['status', {}],
    ['memberList', {}],
  ];
  for (const call of calls) await twins.call(call, token);
  const watch = await twins.watch(allKeys, token);
  await watch.compare();
  watch.cancel();
  return twins.call(readAll, token);
}

describe('the model and a real etcd', { concurrency: 2 }, () => {
  test('a long seeded run gets the same answers, and meets every refusal that it can', async () => {
    await using twins = await Twins.start();
    await compareRandomCalls(twins, Number(process.env['PROPERTY_SEED'] ?? 2), 4_000);
    const outcomes = [...twins.outcomes].join('\n');
    const refusals = [
      'key not found',
      'duplicate key',
      'compacted',
      'future',
      'lease not found',
      'already exists',
    ];
    for (const text of refusals) assert.ok(outcomes.includes(text), text);
  });

  test('a watch from the compacted revision gets its puts, and its deletions only in newer versions', async () => {
    await using twins = await Twins.start();
    const erase = { request_delete_range: { key: Buffer.from('a') } };
    await twins.call(put('a'));
    await twins.call(['txn', { success: [erase, { request_put: { key: Buffer.from('b') } }] }]);
    await twins.compact();
    const watches = [
      await twins.watch({ ...allKeys, start_revision: 3 }),
      await twins.watch({ ...allKeys, start_revision: 2 }),
    ];
    await twins.call(put('c'));
    for (const watch of watches) await watch.compare();
  });

  test('a lease lasts two seconds at least, and its expiry deletes its keys in one revision', async () => {
    await withTwins({}, async (twins) => {
      const watch = await twins.watch(allKeys);
      const grantedAtMs = performance.now();
      await before(grantedAtMs + 2_000, async () => {
        await twins.call(['leaseGrant', { ID: '1', TTL: 1 }]);
        for (const key of ['b', 'a', 'c']) await twins.call(put(key, '1'));
        await twins.call(put('c'));
      });
      twins.nowMs += 2_000;
      twins.model.expireLeases();
      await watch.compare();
      assert.ok(performance.now() - grantedAtMs >= 2_000);
      await twins.call(['leaseKeepAlive', { ID: '1' }]);
      await twins.call(['leaseTimeToLive', { ID: '1' }]);
      await twins.call(readAll);
      assert.match(await twins.call(put('a', '1')), /lease not found/);
    });
  });

  test('a renewal gives a lease its whole TTL again', async () => {
    await using twins = await Twins.start();
    await grantAndAge(twins, '1');
    await compareDeadline(twins, '1', () => twins.call(['leaseKeepAlive', { ID: '1' }]));
  });

  test('a restart keeps the history, begins a term and starts the leases again', async () => {
    await using twins = await Twins.start();
    await compareRandomCalls(twins, 3, 200);
    await grantAndAge(twins, '11');
    await twins.server.stop();
    await compareDeadline(twins, '11', async () => {
      await twins.server.resume();
      twins.model.restart();
      await twins.reconnect();
    });
    await compareRandomCalls(twins, 4, 200);
  });

  for (const clusterToken of ['first', 'another']) {
    test(`a restore as cluster "${clusterToken}" sets keys and leases back, and begins a new log`, async () => {
      await using twins = await Twins.start();
      const { server, model } = twins;
      const realStatus = async () => (await twins.real.call('status', {})) as IStatusResponse;
      await compareRandomCalls(twins, 5, 200);
      await grantAndAge(twins, '11');
      const [file, snapshot] = [await server.snapshot(), model.snapshot()];
      await twins.call(['leaseRevoke', { ID: '11' }]);
      await compareRandomCalls(twins, 6, 200);
      const old = await realStatus();

      await compareDeadline(twins, '11', async () => {
        await server.restore(file, clusterToken);
        model.restore(snapshot);
        await twins.reconnect();
      });
      const { header, raftIndex } = await realStatus();
      assert.ok(Number(raftIndex) < Number(old.raftIndex) / 4, `etcd's log is at ${raftIndex}`);
      model.restore(snapshot, clusterToken === 'first' ? {} : { clusterId: header.cluster_id });
      await twins.alignLogs();
      await twins.call(readAll);
      await compareRandomCalls(twins, 7, 200);
    });
  }

  test('missing, forged and outdated tokens and wrong passwords get the same refusals', async () => {
    await using twins = await Twins.start();
    const { server, model } = twins;
    const signIn = (password: string) =>
      twins.call(['authenticate', { name: user.username, password }]);
    const forged = { real: 'forged.1', model: 'forged.1' };
    const needless = twins.traits.ignoresNeedlessToken ? /^ok$/ : /invalid auth token/;
    assert.match(await signIn('first'), /not enabled/);
    assert.match(await compareAllCalls(twins, forged), needless);
    await twins.call(['leaseGrant', { ID: '22', TTL: 900 }]);
    await twins.call(put('held', '22'));

    const first = await switchAuthenticationOn(twins);
    assert.match(await signIn('wrong'), /authentication failed/);
    assert.match(await compareAllCalls(twins, noToken), /user name is empty/);
    assert.match(await compareAllCalls(twins, forged), /invalid auth token/);
    assert.equal(await compareAllCalls(twins, first), 'ok');

    await server.setPassword({ ...user, password: 'second' });
    model.setPassword('second');
    await twins.alignLogs();
    assert.match(await compareAllCalls(twins, first), /invalid auth token/);
    assert.match(await signIn('first'), /authentication failed/);
    const second = await twins.signIn(user.username, 'second');
    assert.equal(await compareAllCalls(twins, second), 'ok');

    await server.stop();
    await server.resume();
    model.restart();
    await twins.reconnect();
    assert.match(await compareAllCalls(twins, second), /invalid auth token/);

    const third = await twins.signIn(user.username, 'second');
    await server.ctl('auth', 'disable');
    model.setPassword(undefined);
    await twins.alignLogs();
    assert.match(await compareAllCalls(twins, third), needless);
    assert.equal(await compareAllCalls(twins, noToken), 'ok');
    assert.match(await signIn('second'), /not enabled/);
  });

  test('reads keep a token alive, and renewals do only if etcd checks their token', async () => {
    const tokenTtlSeconds = 3;
    const ttlMs = tokenTtlSeconds * 1_000;
    await withTwins({ tokenTtlSeconds }, async (twins) => {
      await switchAuthenticationOn(twins);
      let usedAtMs = performance.now();
      const renewing = await twins.signIn(user.username, user.password);
      const reading = await twins.signIn(user.username, user.password);
      // Asking whether a token has expired would prolong it, so time has to show it.
      await eventually('twice the TTL to pass', async () => {
        const sentAtMs = performance.now();
        twins.nowMs += sentAtMs - usedAtMs;
        await before(usedAtMs + ttlMs, async () => {
          assert.equal(await twins.call(readAll, reading), 'ok');
          await twins.call(['leaseKeepAlive', { ID: '1' }], renewing);
        });
        usedAtMs = sentAtMs;
        return twins.nowMs > 2 * ttlMs;
      });
      const outcome = twins.traits.checksTokenOnRenewal ? /^ok$/ : /invalid auth token/;
      assert.match(await before(usedAtMs + ttlMs, () => twins.call(readAll, renewing)), outcome);
      await compareAllCalls(twins, renewing);
    });
  });
});
