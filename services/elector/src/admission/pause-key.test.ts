/** Electors that are paused for maintenance, against a real etcd. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { etcdctl, eventually, startEtcd, type EtcdServer } from '@herald/testbed';
import {
  cluster,
  election,
  newContestant,
  type Contestant,
  type ContestantOptions,
} from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';
import { checkOneLeader } from '../test-support/watchful.ts';

describe('an elector that is paused', { concurrency: 4 }, () => {
  let etcd: EtcdServer;
  before(async () => {
    etcd = await startEtcd();
  });
  after(async () => {
    await etcd[Symbol.asyncDispose]();
  });

  /** Starts electors in one election, each after the previous one has become a candidate. */
  const newElection = (prefix: string) => {
    const gossip = new MemoryGossip(parseNodeId('tier'));
    const start = (name: string, more: Partial<ContestantOptions> = {}): Promise<Contestant> =>
      newContestant({ name, gossip, prefix, endpoint: etcd.endpoint, ...more });
    const join = async (name: string): Promise<Contestant> => {
      const one = await start(name);
      await eventually(`${name} is a candidate`, () => one.candidacy.epoch > 0n);
      return one;
    };
    const candidates = async (): Promise<number> =>
      (await etcd.keys(`${prefix}/${cluster}/${election}/`)).length;
    return { candidates, join, start, gossip };
  };

  test('P1: hands over the leadership, and rejoins as a standby when it is resumed', async () => {
    const { candidates, join } = newElection('leader');
    await using a = await join('a');
    await using b = await join('b');
    await eventually('a knows b', () => a.candidacy.line.length === 2);
    await using watch = checkOneLeader([a, b]);
    const [leadership] = [a.candidacy.currentLeadership()];

    await a.runtime.pause();
    assert.ok(b.candidacy.isLeader(), 'it was waited for');
    assert.match(String(leadership?.signal.reason), /ended: the elector is paused$/);
    assert.equal(a.candidacy.state, 'paused');
    assert.equal(await candidates(), 1);

    await a.runtime.resume();
    await eventually('a waits', () => a.candidacy.state === 'waiting');
    assert.ok(b.candidacy.isLeader());
    assert.equal(watch.overlaps, 0);
  });

  test('leaves the election without affecting the leader if it was a standby', async () => {
    const { candidates, join } = newElection('waiting');
    await using a = await join('a');
    await using b = await join('b');
    const { epoch } = a.candidacy;
    await b.runtime.pause();
    await b.runtime.pause();
    assert.equal(b.candidacy.state, 'paused');
    assert.equal(await candidates(), 1);
    await b.runtime.resume();
    await b.runtime.resume();
    await eventually('b waits', () => b.candidacy.state === 'waiting');
    assert.ok(a.candidacy.isLeader());
    assert.equal(a.candidacy.epoch, epoch);
  });

  test('stays paused after a restart, even if no other elector can lead', async () => {
    const { candidates, join, start, gossip } = newElection('restart');
    {
      await using a = await join('a');
      await eventually('a leads', () => a.candidacy.isLeader());
      await a.runtime.pause();
      assert.match(gossip.describe(election), /^vacancy /, 'all are told that nobody leads');
    }
    await using a = await start('a');
    assert.equal(a.candidacy.state, 'paused');
    // An id with the same prefix belongs to a different elector.
    await using other = await join('a-2');
    await eventually('a has looked at the election', () => a.candidacy.line[0] === 'a-2');
    assert.equal(a.candidacy.state, 'paused');
    assert.equal(await candidates(), 1);
    assert.ok(other.candidacy.isLeader());

    await a.runtime.resume();
    await eventually('a waits', () => a.candidacy.state === 'waiting');
  });

  test('leaves no candidate key if it was still joining the election', async () => {
    const { candidates, start } = newElection('joining');
    await using a = await start('a');
    await a.runtime.pause();
    assert.equal(a.candidacy.state, 'paused');
    await eventually('its key is gone', async () => (await candidates()) === 0);
  });

  test('pause() rejects and changes nothing if the lineage key in etcd was replaced', async () => {
    const { join } = newElection('exchanged');
    await using a = await join('a');
    await etcdctl(etcd.endpoint, 'put', `exchanged/${cluster}/.lineage`, 'another');
    const message = /^nothing was changed; retry when /;
    await assert.rejects(a.runtime.pause(), { code: 'PAUSE_REFUSED', message });
    assert.equal(a.runtime.isPaused, false);
    assert.deepEqual(await etcd.keys(`exchanged/${cluster}/.paused/`), []);
  });
});
