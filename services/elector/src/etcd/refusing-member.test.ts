/** Tests an endpoint list in which one etcd member rejects all calls. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { eventually, startEtcd, type EtcdServer } from '@herald/testbed';
import { isElectorError } from '../errors.ts';
import { newContestant } from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';
import { startRefusingMember } from '../test-support/refusing-member.ts';
import { Etcd } from './etcd.ts';

/** A learner's gRPC code and message in etcd 3.6. Up to 3.5 the code is 14. */
const learner = [9, 'etcdserver: rpc not supported for learner'] as const;

let etcd: EtcdServer;

before(async () => {
  etcd = await startEtcd();
});
after(async () => {
  await etcd[Symbol.asyncDispose]();
});

describe('a learner among the endpoints', () => {
  test('each kind of call moves to the next endpoint after the learner rejects it', async () => {
    await using member = await startRefusingMember(...learner);
    using direct = new Etcd({ endpoints: [etcd.endpoint], callTimeoutMs: 10_000, random: () => 0 });
    const { leaseId } = await direct.grant(60);
    const { signal } = new AbortController();
    const calls: Readonly<Record<string, (client: Etcd) => Promise<unknown>>> = {
      Txn: (client) => client.readLineage('a'),
      LeaseGrant: (client) => client.grant(60),
      LeaseKeepAlive: (client) => client.renew({ leaseId, ttlMs: 60_000 }),
      Watch: async (client) => {
        for await (const change of client.watch(['a'], 1n, signal)) return change;
        return undefined;
      },
    };
    await direct.putMark('a', 0n, 'something to watch');
    for (const [method, call] of Object.entries(calls)) {
      const endpoints = [member.endpoint, etcd.endpoint];
      using client = new Etcd({ endpoints, callTimeoutMs: 10_000, random: () => 0 });
      const countBefore = member.refused.length;
      // The other calls are repeatable, so they reach the next endpoint by themselves.
      if (method === 'LeaseGrant' || method === 'Watch') {
        await assert.rejects(call(client), (error) => isElectorError(error, 'ETCD_UNREACHABLE'));
      }
      assert.ok((await call(client)) !== undefined, method);
      await eventually(`${method} was refused`, () => member.refused.length > countBefore);
    }
  });

  test('an elector that connects to the learner first still becomes leader', async () => {
    await using member = await startRefusingMember(...learner);
    await using elector = await newContestant({
      name: 'a',
      endpoint: member.endpoint,
      moreEndpoints: [etcd.endpoint],
      gossip: new MemoryGossip(parseNodeId('a')),
      random: () => 0,
    });
    await eventually('it leads', () => elector.candidacy.isLeader());
    assert.ok(member.refused.length > 0);
  });
});
