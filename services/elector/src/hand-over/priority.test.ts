/** Tests priority-based hand-overs: first `prefer` in isolation, then with a real etcd. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { parseAddress, parseNodeId } from '@herald/core';
import { createLogger } from '@herald/program/log';
import { eventually, startEtcd, startProgram, type EtcdServer } from '@herald/testbed';
import { fc } from '@herald/testbed/properties';
import {
  cluster,
  election,
  newContestant,
  type Contestant,
  type ContestantOptions,
} from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';
import { checkOneLeader } from '../test-support/watchful.ts';
import { formatProposal, readProposal } from '../candidates/candidate.ts';
import type { CandidateKey } from '../candidates/election-cache.ts';
import { prefer, type StandbySince } from './priority.ts';

function keyOf(id: string, priority: number, createRevision: bigint): CandidateKey {
  const value = formatProposal({
    id: parseNodeId(id),
    address: `${id}:80`,
    electorAddress: parseAddress(`${id}:7400`),
    metadata: {},
    ttlSeconds: 3,
    priority,
  });
  const proposal = readProposal(value, createRevision);
  const key = { key: `payments/${createRevision}`, value, leaseId: createRevision };
  return { ...key, createRevision, modRevision: createRevision, proposal };
}

test('prefer() picks the highest-priority candidate that has been a standby for the whole delay', async () => {
  const delayMs = 1_000;
  const ids = ['a', 'b', 'c'];
  const change = fc.constantFrom('stays', 'stays', 'stays', 'leaves', 'is started again');
  const step = fc.record({
    afterMs: fc.integer({ min: 1, max: 600 }),
    changes: fc.tuple(change, change, change),
  });
  const priority = fc.integer({ min: 0, max: 3 });
  const someSteps = fc.array(step, { minLength: 1, maxLength: 20 });
  await fc.assert(
    fc.property(
      priority,
      fc.tuple(priority, priority, priority),
      someSteps,
      (own, others, steps) => {
        let [nowMs, revision] = [0, 1n];
        let standbySince: StandbySince = new Map();
        const leader = keyOf('leader', own, revision);
        const standbys = new Map<
          string,
          { readonly key: CandidateKey; readonly sinceMs: number }
        >();
        for (const { afterMs, changes } of steps) {
          nowMs += afterMs;
          // The keys of killed electors are still there at the next check.
          const dead: CandidateKey[] = [];
          for (const [index, id] of ids.entries()) {
            const before = standbys.get(id);
            if (changes[index] === 'leaves') standbys.delete(id);
            if (changes[index] !== 'is started again') continue;
            if (before !== undefined) dead.push(before.key);
            const key = keyOf(id, others[index] ?? 0, ++revision);
            standbys.set(id, { key, sinceMs: nowMs });
          }
          const liveCandidates = [...standbys.values()];
          const keys = [...dead, ...liveCandidates.map(({ key }) => key)];
          const line = [leader, ...keys].toSorted((x, y) =>
            x.createRevision < y.createRevision ? -1 : 1,
          );
          const preference = prefer(line, { priority: own, delayMs }, standbySince, nowMs);
          standbySince = preference.standbySince;
          const priorities = liveCandidates
            .filter(({ sinceMs }) => nowMs - sinceMs >= delayMs)
            .map(({ key }) => key.proposal.priority);
          const highest = Math.max(own, ...priorities);
          const found = preference.favourite && standbys.get(preference.favourite);
          assert.equal(found?.key.proposal.priority ?? own, highest);
          if (found) assert.ok(nowMs - found.sinceMs >= delayMs && highest > own);
        }
      },
    ),
  );
});

test("prefer() does not track candidates whose priority is at or below the leader's", () => {
  const line = [keyOf('leader', 5, 1n), keyOf('a', 5, 2n), keyOf('b', 0, 3n)];
  const preference = prefer(line, { priority: 5, delayMs: 0 }, new Map(), 0);
  assert.deepEqual(preference, { standbySince: new Map(), favourite: undefined });
});

describe('a leader of low priority', { concurrency: 3 }, () => {
  let etcd: EtcdServer;
  before(async () => {
    etcd = await startEtcd();
  });
  after(async () => {
    await etcd[Symbol.asyncDispose]();
  });

  const newElection = (prefix: string, preemptDelayMs: number) => {
    const gossip = new MemoryGossip(parseNodeId('tier'));
    gossip.reachable = ['a', 'b', 'c'];
    const join = async (
      name: string,
      priority: number,
      more: Partial<ContestantOptions> = {},
    ): Promise<Contestant> => {
      const settings = { name, priority, gossip, prefix, preemptDelayMs, ...more };
      const one = await newContestant({ ...settings, endpoint: etcd.endpoint });
      await eventually(`${name} is a candidate`, () => one.candidacy.epoch > 0n);
      return one;
    };
    return { join, gossip };
  };

  test('P1: hands over directly to the highest-priority candidate, skipping earlier standbys', async () => {
    const { join, gossip } = newElection('home', 200);
    await using a = await join('a', 0);
    await eventually('a leads', () => a.candidacy.isLeader());
    const leadership = a.candidacy.currentLeadership();
    await using b = await join('b', 0);
    await using c = await join('c', 10);
    await using watch = checkOneLeader([a, b, c]);
    await eventually('c leads', () => c.candidacy.isLeader());
    assert.match(String(leadership?.signal.reason), /stepped down: c has a higher priority$/);
    await eventually('the others wait', () =>
      [a, b].every(({ candidacy }) => candidacy.state === 'waiting'),
    );
    // Wait long enough for an unwanted second hand-over to show up.
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    const leaders = gossip.published.flatMap((each) =>
      each.kind === 'leader' ? [each.leader.id] : [],
    );
    assert.deepEqual([...new Set(leaders)], ['a', 'c']);
    assert.equal(watch.interruptions('c'), 0);
    assert.equal(watch.overlaps, 0);
  });

  test('keeps leading and retries the hand-over while an etcdctl candidate is ahead of the preferred candidate', async () => {
    const lines: string[] = [];
    const destination = { write: (line: string) => lines.push(line) };
    const logger = createLogger({ name: 'test', level: 'debug', destination });
    const { join } = newElection('foreign', 200);
    await using a = await join('a', 0, { logger });
    await using foreign = startProgram([
      'etcdctl',
      '--endpoints',
      etcd.endpoint,
      ...['elect', `foreign/${cluster}/${election}`, '10.9.9.9:80'],
    ]);
    await eventually('the foreign one is a candidate', () => a.candidacy.line.length === 2);
    await using b = await join('b', 10);
    const refusals = (): string[] => lines.filter((line) => line.includes('not handed over'));
    await eventually('it was refused twice', () => refusals().length >= 2);
    assert.match(refusals()[0] ?? '', /"level":"debug"/);
    assert.ok(a.candidacy.isLeader());
    await foreign.stop({ signal: 'SIGINT' });
    await eventually('b leads', () => b.candidacy.isLeader());
  });
});
