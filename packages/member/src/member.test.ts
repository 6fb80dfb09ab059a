import assert from 'node:assert/strict';
import { connect, createServer, type Socket } from 'node:net';
import { describe, it } from 'node:test';
import { credentials } from '@grpc/grpc-js';
import {
  compareVersions,
  memberState,
  parseAddress,
  parseNodeId,
  protocolVersions,
  type Frame,
  type HeldRecord,
  type Version,
} from '@herald/core';
import { eventually, listenOnLoopback } from '@herald/testbed';
import { GossipClient, channelOptions, type IncomingFrame, type LeaderAnswer } from '@herald/wire';
import { MemberError } from './base/errors.ts';
import type { Member } from './member.ts';
import {
  leaderRecord,
  listenPortOf,
  startMember,
  testCluster,
  testElection,
} from './test-support/members.ts';

function epochOf(member: Member): bigint | undefined {
  return member.leader(testElection)?.sealed.record.version.epoch;
}

async function closeAfter<T>(members: Member[], body: () => Promise<T>): Promise<T> {
  try {
    return await body();
  } finally {
    await Promise.all(members.map((member) => member.close()));
  }
}

/** A relay in front of a loopback port, whose connections the test can break. */
async function relayTo(target: number): Promise<{
  readonly port: number;
  readonly sockets: Socket[];
  readonly close: () => void;
}> {
  const sockets: Socket[] = [];
  const server = createServer((near) => {
    const far = connect(target, '127.0.0.1');
    for (const socket of [near, far]) socket.on('error', () => undefined);
    near.pipe(far).pipe(near);
    sockets.push(near, far);
  });
  const port = await listenOnLoopback(server);
  const close = (): void => {
    for (const socket of sockets) socket.destroy();
    server.close();
  };
  return { port, sockets, close };
}

function helloFrom(name: string): Extract<Frame, { kind: 'hello' }> {
  const address = parseAddress('127.0.0.1:9');
  return {
    kind: 'hello',
    cluster: testCluster,
    protocolMin: protocolVersions.min,
    protocolMax: protocolVersions.max,
    member: { nodeId: parseNodeId(name), generation: 1, address, role: 'node' },
    probe: false,
    sentAtMs: 0,
  };
}

describe('a member over gRPC', () => {
  it("receives a record from its seed, and reports the record's age and hop count", async () => {
    const a = await startMember('a');
    const b = await startMember('b', { seeds: [a.address] });
    await closeAfter([a, b], async () => {
      await eventually('linked', () => a.links().length === 1 && b.links().length === 1);
      assert.equal(a.publish(leaderRecord(5, { validityMs: 60_000 }), 100), true);
      await eventually('spread', () => epochOf(b) === 5n);
      const answer = b.answer(testElection);
      assert.equal(answer.status, 'current');
      assert.equal(answer.carried?.hops, 1);
      assert.ok(answer.carried.ageMs >= 100, 'the age at issue is carried along');
      assert.ok(answer.validForMs <= 59_900);
      assert.ok((b.links()[0]?.roundTripMs ?? 0) > 0, 'the round trip was measured');
    });
  });

  it('P4: adds the time spent signing to the age of a published record', async (t) => {
    await using a = await startMember('a');
    const record = leaderRecord(5);
    const realNowMs = a.nowMs.bind(a);
    let stalledMs = 0;
    t.mock.method(a, 'nowMs', () => realNowMs() + stalledMs);
    a.publish({
      ...record,
      get issuer() {
        stalledMs = 10_000;
        return record.issuer;
      },
    });
    assert.ok(a.answer(testElection).validForMs <= 50_000);
  });

  it('P2: returns false from publish() for a record that is not newer than the stored record', async () => {
    const a = await startMember('a');
    await closeAfter([a], async () => {
      assert.equal(a.publish(leaderRecord(5)), true);
      assert.equal(a.publish(leaderRecord(5)), false);
      assert.equal(a.publish(leaderRecord(4)), false);
      assert.equal(a.publish(leaderRecord(5, { renewal: 1 })), true);
      assert.equal(epochOf(a), 5n);
      await Promise.resolve();
    });
  });

  it('receives records that were published before it joined', async () => {
    const a = await startMember('a');
    a.publish(leaderRecord(9));
    const b = await startMember('b', { seeds: [a.address] });
    await closeAfter([a, b], () => eventually('learnt', () => epochOf(b) === 9n));
  });

  it('P2, P3: 24 members converge on every leader change, and never apply an older version', async () => {
    const count = 24;
    const seen = new Map<string, Version>();
    let backwards = 0;
    const observe = (name: string) => (held: HeldRecord) => {
      const { version } = held.sealed.record;
      const before = seen.get(name);
      if (before !== undefined && compareVersions(version, before) <= 0) backwards++;
      seen.set(name, version);
    };
    const members: Member[] = [];
    await closeAfter(members, async () => {
      for (let index = 0; index < count; index++) {
        const name = `m${index}`;
        const seeds = members.slice(0, 3).map((member) => member.address);
        members.push(await startMember(name, { seeds, observer: { applied: observe(name) } }));
      }
      await eventually('everyone has links', () =>
        members.every((member) => member.links().length >= 2),
      );
      for (let epoch = 10; epoch <= 60; epoch += 10) {
        for (const member of members.slice(0, 3)) {
          member.publish(leaderRecord(epoch, { issuer: member.nodeId }));
        }
        await eventually(`epoch ${epoch} everywhere`, () =>
          members.every((member) => epochOf(member) === BigInt(epoch)),
        );
        members[0]?.publish(leaderRecord(epoch, { renewal: 1, issuer: 'm0' }));
      }
      assert.equal(backwards, 0);
      // Retry from the next member if needed, because a count can miss members while the broadcast tree is being
      // repaired.
      const counts: string[] = [];
      for (const member of members) {
        const { applied, behind, counted } = await member.convergence(testElection);
        counts.push(`${applied} of ${counted}, ${behind.length} behind`);
        if (counted === members.length) break;
      }
      assert.equal(counts.at(-1), `${count} of ${count}, 0 behind`, counts.join('; '));
      const inbound = members.map((member) => member.stats().links.inbound);
      assert.ok(Math.max(...inbound) <= 16, 'accepts are bounded');
    });
  });

  it('is isolated after its last peer stops, and reconnects when its seed comes back', async () => {
    const a = await startMember('a');
    const b = await startMember('b', { seeds: [a.address] });
    const c = await startMember('c', { seeds: [a.address] });
    await closeAfter([a, b, c], async () => {
      await eventually(
        'b and c know each other',
        () => b.links().length === 2 && c.links().length === 2,
      );
      await a.close();
      await eventually(
        'b and c stay linked',
        () => b.links().length === 1 && c.links().length === 1,
      );
      await c.close();
      await eventually('b is isolated', () => b.isIsolated());
      const a2 = await startMember('a2', { listen: { host: '127.0.0.1', port: listenPortOf(a) } });
      await closeAfter([a2], () =>
        eventually('b is back', () => !b.isIsolated() && b.links().length === 1),
      );
    });
  });

  it('P4: watch() yields the current state, leader changes and expiry, but not plain renewals', async () => {
    const a = await startMember('a');
    const answers: LeaderAnswer[] = [];
    const abort = new AbortController();
    const reading = (async (): Promise<void> => {
      for await (const answer of a.watch(testElection, { signal: abort.signal }))
        answers.push(answer);
    })();
    await closeAfter([a], async () => {
      await eventually('the first answer', () => answers.length === 1);
      assert.equal(answers[0]?.status, 'unknown');
      a.publish(leaderRecord(5, { validityMs: 500 }));
      a.publish(leaderRecord(5, { validityMs: 500, renewal: 1 }));
      await eventually('expired', () => answers.at(-1)?.status === 'expired');
      assert.deepEqual(
        answers.map((answer) => answer.status),
        ['unknown', 'current', 'expired'],
      );
      a.publish(leaderRecord(5, { validityMs: 60_000, renewal: 2 }));
      await eventually('current again', () => answers.at(-1)?.status === 'current');
      a.publish(leaderRecord(5, { validityMs: 60_000, renewal: 3 }));
      a.publish(leaderRecord(6, { validityMs: 60_000 }));
      await eventually(
        'the next change',
        () => answers.at(-1)?.carried?.sealed.record.version.epoch === 6n,
      );
      assert.equal(answers.length, 5, 'a renewal alone is no news');
      abort.abort();
      await reading;
      assert.equal(a.stats().watchers, 0);
    });
  });

  it('suggests other members to query while its record is older than the requested version', async () => {
    const slow = { roundMs: 3_600_000, lazyDelayMs: 3_600_000 };
    const a = await startMember('a', { tuning: slow });
    const b = await startMember('b', { seeds: [a.address], tuning: slow });
    await closeAfter([a, b], async () => {
      await eventually('linked', () => a.links().length === 1 && b.links().length === 1);
      const minVersion = leaderRecord(7).version;
      const answer = b.answer(testElection, minVersion);
      assert.equal(answer.behind, true);
      assert.deepEqual(answer.ask, [a.address]);
      a.publish(leaderRecord(7));
      await eventually('healed', () => epochOf(b) === 7n);
      assert.equal(b.answer(testElection, { ...minVersion, renewal: 9 }).behind, false);
    });
  });

  it('closes a link that violates the protocol, and keeps running', async () => {
    const a = await startMember('a');
    const client = new GossipClient(a.address, credentials.createInsecure(), channelOptions.link);
    await closeAfter([a], async () => {
      const frames: IncomingFrame[] = [];
      const stream = client.link();
      let ended = false;
      stream.on('data', (frame: IncomingFrame) => frames.push(frame));
      stream.on('error', () => undefined);
      stream.on('status', () => (ended = true));
      stream.write({ kind: 'prune' });
      await eventually('closed', () => ended);
      assert.equal(frames.length, 0);
      assert.equal(a.publish(leaderRecord(3)), true);
    });
    client.close();
  });

  it('logs different reasons for a broken connection and for a stream that the peer ended', async () => {
    for (const how of ['reset', 'closed', 'ended'] as const) {
      const downs: string[] = [];
      const note = (fields: object, message: string): void => {
        if (message === 'link down' && 'reason' in fields) downs.push(String(fields.reason));
      };
      const quiet = (): void => undefined;
      const a = await startMember('a', {
        logger: { debug: note, info: quiet, warn: quiet, error: quiet },
      });
      await closeAfter([a], async () => {
        const { port, sockets, close } = await relayTo(listenPortOf(a));
        const client = new GossipClient(
          parseAddress(`127.0.0.1:${port}`),
          credentials.createInsecure(),
          channelOptions.link,
        );
        try {
          const stream = client.link();
          stream.on('error', quiet);
          stream.on('data', quiet);
          stream.write(helloFrom('peer'));
          await eventually('linked', () => a.links().length === 1);
          if (how === 'ended') stream.end();
          for (const socket of sockets) {
            if (how === 'reset') socket.resetAndDestroy();
            if (how === 'closed') socket.destroy();
          }
          await eventually(`down, ${how}`, () => downs.length === 1);
          assert.equal(downs[0], how === 'ended' ? 'peer ended the stream' : 'peer is gone', how);
        } finally {
          client.close();
          close();
        }
      });
    }
  });

  it('learns the labels of all members, and includes all members in the convergence report', async () => {
    const a = await startMember('a', { facts: { zone: 'north', build: '1.0.0' } });
    const b = await startMember('b', { seeds: [a.address], facts: { zone: 'south' } });
    const c = await startMember('c', { seeds: [a.address] });
    await closeAfter([a, b, c], async () => {
      const all = [a, b, c];
      await eventually('all know all', () =>
        all.every((member) => member.memberCounts().live === 3),
      );
      const seenByC = c.members().members.find(({ contact }) => contact.nodeId === 'a')?.facts;
      assert.equal(seenByC?.zone, 'north');
      assert.equal(seenByC.build, '1.0.0');
      a.publish(leaderRecord(7));
      await eventually('spread', () => all.every((member) => epochOf(member) === 7n));
      const { applied, behind, counted, entries, live } = await c.convergence(testElection, {
        details: true,
      });
      assert.deepEqual(
        { applied, behind, counted, live },
        { applied: 3, behind: [], counted: 3, live: 3 },
      );
      const parents = entries.map(({ nodeId, parent }) => [nodeId, parent]).toSorted();
      assert.deepEqual(parents[0], ['a', undefined]);
      assert.ok(
        parents.slice(1).every(([, parent]) => parent !== undefined),
        String(parents),
      );
    });
  });

  it('receives the whole member list on joining, even if members have large metadata', async () => {
    const a = await startMember('a');
    const client = new GossipClient(a.address, credentials.createInsecure(), channelOptions.link);
    await closeAfter([a], async () => {
      const stream = client.link().on('error', () => undefined);
      stream.resume();
      stream.write(helloFrom('peer'));
      const metadata = { text: 'x'.repeat(1_000), more: 'y'.repeat(1_000) };
      for (let index = 0; index < 200; index++) {
        const { member: contact } = helloFrom(`m${index}`);
        const facts = { zone: '', build: '', metadata };
        const state = memberState({ contact, version: 1, status: 'up', facts });
        const carried = { state, incarnation: 0, suspected: false, unreachableForMs: 0 };
        const nothing = { liveness: [], wants: [], buckets: [], more: false };
        stream.write({ kind: 'members', states: [carried], ...nothing });
      }
      await eventually('a knows them', () => a.members().members.length === 201);
      const b = await startMember('b', { seeds: [a.address] });
      await closeAfter([b], async () => {
        await eventually('b knows them', () => b.members().members.length === 202);
      });
    });
    client.close();
  });

  it('is listed by its peers as "left" after close()', async () => {
    const changes: string[] = [];
    const a = await startMember('a', {
      observer: {
        memberChanged: (view, previous) => {
          const { state, reachability } = view ?? previous ?? {};
          changes.push(
            `${String(state?.contact.nodeId)} ${String(state?.status)} ${String(reachability)}`,
          );
        },
      },
    });
    const b = await startMember('b', { seeds: [a.address] });
    const c = await startMember('c', { seeds: [a.address] });
    await closeAfter([a, c], async () => {
      await eventually(
        'all know all',
        () => a.memberCounts().live === 3 && c.memberCounts().live === 3,
      );
      await b.close();
      await eventually('b left', () => a.memberCounts().left === 1 && c.memberCounts().left === 1);
      assert.equal(a.memberCounts().unreachable, 0);
      const ofB = changes.filter((change) => change.startsWith('b '));
      assert.equal(ofB.at(-1), 'b left unreachable');
      assert.ok(!changes.includes('b up unreachable'), changes.join('; '));
    });
  });

  it('delivers its queued frames on outbound links before it closes', async () => {
    await using a = await startMember('a');
    await using b = await startMember('b', { seeds: [a.address] });
    await eventually('both know both', () => [a, b].every((m) => m.memberCounts().live === 2));
    b.publish(leaderRecord(7));
    await b.close();
    await eventually('b is gone', () => a.memberCounts().live === 1);
    assert.deepEqual({ left: a.memberCounts().left, epoch: epochOf(a) }, { left: 1, epoch: 7n });
  });

  it('fails to start with ADDRESS_IN_USE if its port is taken', async () => {
    const blocker = createServer();
    const port = await listenOnLoopback(blocker);
    await assert.rejects(
      startMember('a', { listen: { host: '127.0.0.1', port } }),
      (error: unknown) =>
        error instanceof MemberError &&
        error.code === 'ADDRESS_IN_USE' &&
        error.message.includes(`127.0.0.1:${port}`),
    );
    await new Promise((resolve) => blocker.close(resolve));
  });

  it('joins the cluster even if one of its seeds is unreachable', async () => {
    const a = await startMember('a', { listen: { host: '127.0.0.1', port: 0 } });
    const again = await startMember('b', { seeds: [a.address, parseAddress('127.0.0.1:9')] });
    await closeAfter([a, again], () => eventually('linked', () => again.links().length === 1));
    assert.equal(again.cluster, testCluster);
  });
});
