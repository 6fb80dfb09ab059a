/**
 * What a client does while the news of a leader is still on its way. In each test the leadership moves from `former` to
 * `successor`, and the client's node, `stale-node`, misses that. `main-path.slow.test.ts` runs these tests on its etcd.
 */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { patienceMs } from '@herald/testbed';
import { fence } from 'herald';
import { startCluster } from './window-cluster.ts';

export function testConvergenceWindow(etcd: string): void {
  it('getLeader({ minEpoch }) follows the redirect of a node that is behind', async (t) => {
    const { attempts, changeLeader, client } = await startCluster(t, etcd);
    const { epoch } = await changeLeader();

    const leader = await client.getLeader({
      minEpoch: epoch,
      signal: AbortSignal.timeout(patienceMs),
    });

    assert.equal(leader.leaderId, 'successor');
    assert.equal(leader.redirects, 1);
    // The redirect may name any other member.
    assert.match(attempts().join(', '), /^lookup stale-node: behind, lookup \S+: current$/);
  });

  it('getLeader({ verify }) is redirected by the former leader', async (t) => {
    const { attempts, changeLeader, client } = await startCluster(t, etcd);
    await changeLeader();

    const leader = await client.getLeader({ verify: true });

    assert.equal(leader.leaderId, 'successor');
    assert.equal(leader.redirects, 1);
    assert.deepEqual(attempts(), [
      'lookup stale-node: current',
      'confirm former: not-leading',
      'confirm successor: leading',
    ]);
  });

  it('a POST is refused by the former leader, and runs once at the successor', async (t) => {
    const { attempts, changeLeader, client, ranAt } = await startCluster(t, etcd);
    await changeLeader();

    const response = await client.fetch('/payments', { method: 'POST', body: '{"cents":100}' });

    assert.equal(response.status, 200);
    assert.deepEqual(ranAt, ['successor']);
    const calls = attempts().filter((attempt) => attempt.startsWith('work'));
    assert.deepEqual(calls, ['work former: not-leading', 'work successor: done']);
  });

  it('a plain getLeader() names the successor once the stale record has expired', async (t) => {
    const { attempts, changeLeader, client, untilExpired } = await startCluster(t, etcd, {
      ttlSeconds: 2,
    });
    await changeLeader();
    await untilExpired();

    const leader = await client.getLeader();

    assert.equal(leader.leaderId, 'successor');
    assert.equal(attempts()[0], 'lookup stale-node: expired');
  });

  it('a fence refuses the late write of the former leader', async (t) => {
    const { changeLeader, former } = await startCluster(t, etcd);
    const account = fence();
    account.admit(former.token);

    const successor = await changeLeader();
    account.admit(successor.token);

    assert.throws(() => account.admit(former.token), { code: 'STALE_EPOCH' });
  });
}
