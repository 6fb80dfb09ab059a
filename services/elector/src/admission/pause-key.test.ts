/** Electors that are paused for maintenance, against a real etcd. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { parseElectionName, parseNodeId } from '@herald/core';
import { silentLogger } from '@herald/program/log';
import { etcdctl, eventually, patienceMs, startEtcd, type EtcdServer } from '@herald/testbed';
import { Etcd } from '../etcd/etcd.ts';
import {
  cluster,
  election,
  newContestant,
  type Contestant,
  type ContestantOptions,
} from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';
import { checkOneLeader } from '../test-support/watchful.ts';
import { PauseKey } from './pause-key.ts';

describe('an elector that is paused', { concurrency: 4 }, () => {
  let etcd: EtcdServer;
  let client: Etcd;
  before(async () => {
    etcd = await startEtcd();
    const { endpoints } = etcd;
    client = new Etcd({ access: {}, callTimeoutMs: patienceMs, endpoints, random: Math.random });
  });
  after(async () => {
    client[Symbol.dispose]();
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

  /** The default ids `m-1` to `m-3` of one machine. Each start is a process of a service, named by its elections. */
  const newMachine = (prefix: string) => {
    const running = new Map<string, readonly string[]>();
    const start = async (port: number, ...entries: readonly string[]) => {
      const id = parseNodeId(`m-${port}`);
      const elections = new Map(
        entries.map((entry) => {
          const [name = '', address] = entry.split('=');
          return [parseElectionName(name), { address }] as const;
        }),
      );
      running.set(id, [...elections.keys()]);
      const neighbours = [1, 2, 3]
        .filter((each) => each !== port)
        .map((each) => ({
          id: parseNodeId(`m-${each}`),
          isTaken: (name: string) =>
            Promise.resolve(running.get(`m-${each}`)?.includes(name) === true),
        }));
      const lineageTracker = { mark: { key: 'none', modRevision: 0n }, refusal: undefined };
      const options = { clusterPath: prefix, elections, etcd: client, id, lineageTracker };
      const pause = new PauseKey({ ...options, logger: silentLogger, neighbours });
      await pause.read();
      return pause;
    };
    const stored = async () =>
      (await etcd.keys(`${prefix}/`)).map(({ key, value }) => `${key.slice(-3)} ${value}`);
    return { reboot: () => running.clear(), start, stored };
  };

  test('K15: stays with its service if default ids change hands, until that service resumes', async () => {
    const { reboot, start, stored } = newMachine('order');
    await (await start(1, 'payments')).write(true);
    for (const order of [
      ['reports', 'payments'],
      ['payments', 'reports'],
      ['mail', 'reports', 'payments'],
    ]) {
      reboot();
      for (const [index, name] of order.entries())
        assert.equal((await start(index + 1, name)).isSet, name === 'payments', order.join());
    }
    assert.deepEqual(await stored(), ['m-3 paused\npayments']);
    reboot();
    const payments = await start(1, 'refunds', 'payments');
    assert.ok(payments.isSet, 'a deployment has added an election');
    await payments.write(false);
    assert.deepEqual(await stored(), []);
  });

  test('K15: two paused services can swap their ids, and resume one by one', async () => {
    const { reboot, start, stored } = newMachine('both');
    await (await start(1, 'payments')).write(true);
    await (await start(2, 'reports')).write(true);
    reboot();
    const reports = await start(1, 'reports');
    assert.ok(reports.isSet);
    await reports.write(false);
    assert.ok((await start(2, 'payments')).isSet);
    assert.deepEqual(await stored(), ['m-2 paused\npayments']);
  });

  test('K15: does not pass to another replica on the same machine, if its own runs or has another port', async () => {
    const { reboot, start } = newMachine('replicas');
    await (await start(2, 'payments=m:8082')).write(true);
    assert.equal((await start(1, 'payments=m:8082')).isSet, false);
    reboot();
    assert.equal((await start(1, 'payments=m:8081')).isSet, false);
    assert.equal((await start(2, 'payments=m:8082')).isSet, true);
  });

  test('K15: a stored pause that names no service holds, and then stays with its service', async () => {
    const { reboot, start } = newMachine('plain');
    await etcdctl(etcd.endpoint, 'put', 'plain/.paused/m-1', 'paused');
    assert.ok((await start(1, 'payments')).isSet);
    reboot();
    assert.deepEqual(
      [(await start(1, 'reports')).isSet, (await start(2, 'payments')).isSet],
      [false, true],
    );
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
