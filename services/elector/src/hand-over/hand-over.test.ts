/** A leadership that is handed to a named candidate, against a real etcd. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { after, before, describe, test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { etcdctl, eventually, startEtcd, startProgram, type EtcdServer } from '@herald/testbed';
import { cluster, election, newContestant, type Contestant } from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';
import { checkOneLeader } from '../test-support/watchful.ts';

describe('a leadership that is handed over', { concurrency: 4 }, () => {
  let etcd: EtcdServer;
  before(async () => {
    etcd = await startEtcd();
  });
  after(async () => {
    await etcd[Symbol.asyncDispose]();
  });

  /** Starts an elector, and waits until the leader knows it as the last candidate. */
  const joinLine = async (
    name: string,
    gossip: MemoryGossip,
    prefix: string,
    leader?: Contestant,
  ): Promise<Contestant> => {
    const one = await newContestant({ name, gossip, prefix, endpoint: etcd.endpoint });
    await eventually(`${name} is a candidate`, () => one.candidacy.epoch > 0n);
    if (leader !== undefined) await untilKnown(leader, name);
    return one;
  };
  const untilKnown = (leader: Contestant, name: string): Promise<unknown> =>
    eventually(`the leader knows ${name}`, () => leader.candidacy.line.at(-1) === name);
  const newTier = (): MemoryGossip => new MemoryGossip(parseNodeId('tier'));

  test('P1: the named candidate leads next, and the candidates that were ahead of it move behind it', async () => {
    const [gossip, prefix] = [newTier(), 'named'];
    gossip.reachable = ['d'];
    await using a = await joinLine('a', gossip, prefix);
    await using b = await joinLine('b', gossip, prefix, a);
    await using c = await joinLine('c', gossip, prefix, a);
    await using d = await joinLine('d', gossip, prefix, a);
    await using watch = checkOneLeader([a, b, c, d]);
    const { epoch } = d.candidacy;
    const ended = await a.candidacy.stepDown('deploy', { to: 'd' });
    assert.equal(ended?.successor, 'd');
    assert.equal(d.candidacy.epoch, epoch, 'it kept its place');
    await eventually('all are candidates again', () => d.candidacy.line.length === 4);
    assert.equal(d.candidacy.line[0], 'd');
    const leaders = gossip.published.flatMap((each) =>
      each.kind === 'leader' ? each.leader.id : [],
    );
    assert.deepEqual([...new Set(leaders)], ['a', 'd'], 'nobody led in between');
    assert.equal(watch.overlaps, 0);
  });

  test('is refused without any change if the named candidate cannot lead next', async () => {
    const [gossip, prefix] = [newTier(), 'refused'];
    gossip.reachable = ['a', 'c'];
    await using a = await joinLine('a', gossip, prefix);
    await using b = await joinLine('b', gossip, prefix, a);
    const path = `${prefix}/${cluster}/${election}`;
    await using foreign = startProgram([
      'etcdctl',
      '--endpoints',
      etcd.endpoint,
      'elect',
      path,
      '10.9.9.9:80',
    ]);
    await eventually('the foreign one is a candidate', () => a.candidacy.line.length === 3);
    await using c = await joinLine('c', gossip, prefix, a);
    const before = await etcd.keys(path);
    for (const [to, why] of [
      ['x', /^x is not on standby$/],
      ['a', /^a leads already$/],
      ['b', /^b is on standby, but does not answer$/],
      ['c', /^etcd-[0-9a-f]+ is ahead of c, and is not Herald's$/],
    ] as const) {
      const refused = { code: 'HAND_OVER_REFUSED', message: why };
      await assert.rejects(a.candidacy.stepDown('', { to }), refused);
    }
    assert.ok(a.candidacy.isLeader());
    assert.equal(foreign.stdout, '', 'it waits');
    assert.deepEqual(await etcd.keys(path), before);
    assert.ok([b, c].every(({ candidacy }) => candidacy.state === 'waiting'));
  });

  test('goes to the first standby if the named candidate fails just then, and the caller is told', async () => {
    const [gossip, prefix] = [newTier(), 'failing'];
    gossip.reachable = ['ghost'];
    const granted = await etcdctl(etcd.endpoint, 'lease', 'grant', '600');
    const lease = /lease ([0-9a-f]+) /.exec(granted)?.[1] ?? '';
    const { endpoint } = etcd;
    await using a = await newContestant({ name: 'a', gossip, prefix, endpoint });
    await eventually('a leads', () => a.candidacy.isLeader());
    const ghost = JSON.stringify({
      herald: 1,
      id: 'ghost',
      address: '10.0.0.9:1',
      electorAddress: '10.0.0.9:7400',
      metadata: {},
      ttlSeconds: 600,
    });
    const key = `${prefix}/${cluster}/${election}/${lease}`;
    await etcdctl(etcd.endpoint, 'put', key, ghost, `--lease=${lease}`);
    await untilKnown(a, 'ghost');
    await using b = await joinLine('b', gossip, prefix, a);
    // The lease ends after the leader has checked the named candidate, and before it steps down.
    void (async () => {
      for await (const { signal } of a.candidacy.leadership()) {
        await once(signal, 'abort');
        await etcdctl(etcd.endpoint, 'lease', 'revoke', lease);
        return;
      }
    })();
    await turn();
    const ended = await a.candidacy.stepDown('deploy', { to: 'ghost', graceful: true });
    assert.equal(ended?.successor, 'b');
    assert.ok(b.candidacy.isLeader());
  });
});
