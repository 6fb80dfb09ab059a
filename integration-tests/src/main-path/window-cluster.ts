/** The set-up of `convergence-window.ts`: two replicas of a service and two nodes, which talk over gRPC on loopback. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { TestContext } from 'node:test';
import { createClient, type Attempt, type Client } from '@herald/client';
import { parseClusterName, parseElectionName, parseNodeId } from '@herald/core';
import { createGossipNode } from '@herald/gossip-node';
import { startLaggingNode } from '@herald/lab';
import { eventually, patienceMs, portOf } from '@herald/testbed';
import { createElector, leaderGuard, type Elector, type Leadership } from 'herald';

const election = parseElectionName('payments');
let clusterCount = 0;

interface WindowCluster {
  /** Its only seed is `stale-node`. It has not asked yet. */
  readonly client: Client;
  /** The leadership of the replica `former`. */
  readonly former: Leadership;
  /** For each call that has passed a guard, the id of its replica. */
  readonly ranAt: readonly string[];
  /** Moves the leadership to the replica `successor`. All members but `stale-node` learn of it. */
  readonly changeLeader: () => Promise<Leadership>;
  /** Waits until the record that `stale-node` holds has expired. */
  readonly untilExpired: () => Promise<unknown>;
  /** The attempts of the client's last call that had to ask, such as `lookup stale-node: behind`. */
  readonly attempts: () => readonly string[];
}

/** @param ttlSeconds The lease of `former`. By default, its record outlasts the test. */
export async function startCluster(
  t: TestContext,
  etcd: string,
  { ttlSeconds = 600 } = {},
): Promise<WindowCluster> {
  const cluster = parseClusterName(`window-${++clusterCount}`);
  const owned: AsyncDisposable[] = [];
  t.after(async () => {
    for (const each of owned.toReversed()) await each[Symbol.asyncDispose]();
  });
  const place = { cluster, listen: { host: '127.0.0.1', port: 0 } };
  const fresh = await createGossipNode({ ...place, nodeId: parseNodeId('fresh-node'), seeds: [] });
  owned.push(fresh);
  const stale = await startLaggingNode({
    ...place,
    nodeId: parseNodeId('stale-node'),
    seeds: [fresh.address],
  });
  owned.push(stale);
  const names = new Map<string, string>([fresh, stale].map((each) => [each.address, each.nodeId]));
  const ranAt: string[] = [];

  async function startReplica(id: string, leaseSeconds: number): Promise<Elector> {
    const server = createServer().listen(0, '127.0.0.1');
    owned.push(server);
    await once(server, 'listening');
    const address = `127.0.0.1:${portOf(server)}`;
    const elector = await createElector({
      id,
      cluster,
      elections: { [election]: address },
      etcd: { endpoints: etcd, waitMs: patienceMs },
      join: [fresh.address, stale.address],
      listen: '127.0.0.1:0',
      ttlSeconds: leaseSeconds,
      insecure: true,
    });
    owned.push(elector);
    names.set(address, id).set(elector.address, id);
    const guard = leaderGuard(elector, election).middleware();
    server.on('request', (request, response) => {
      guard(request, response, () => {
        ranAt.push(id);
        response.end();
      });
    });
    return elector;
  }

  const first = await startReplica('former', ttlSeconds);
  const former = await untilKnown(first, [fresh, stale]);

  let attempts: readonly Attempt[] = [];
  const client = createClient({
    seeds: [stale.address],
    election,
    insecure: true,
    timeoutMs: patienceMs,
    // A busy machine must not add attempts.
    attemptTimeoutMs: patienceMs,
    hedgeDelayMs: patienceMs,
    hooks: { onCall: () => ({ onEnd: (end) => void (attempts = end.attempts) }) },
  });
  owned.push(client);

  return {
    client,
    former,
    ranAt,
    changeLeader: async () => {
      stale.dropUpdates();
      const second = await startReplica('successor', 600);
      await eventually('a standby', () => second.election(election).state !== 'joining');
      await first.election(election).stepDown();
      return untilKnown(second, [first, fresh]);
    },
    untilExpired: () =>
      eventually('the record to expire', () => stale.member.answer(election).status === 'expired'),
    attempts: () =>
      attempts.map(({ endpoint, outcome, what }) => `${what} ${names.get(endpoint)}: ${outcome}`),
  };
}

/** Waits until `leader` leads, and `others` know it. */
function untilKnown(
  leader: Elector,
  others: readonly Pick<Elector, 'member'>[],
): Promise<Leadership> {
  return eventually(`the news that ${leader.id} leads`, () => {
    const leadership = leader.election(election).currentLeadership();
    const epochs = others.map(({ member }) => member.leader(election)?.sealed.record.version.epoch);
    return epochs.every((epoch) => epoch === leadership?.epoch) && leadership;
  });
}
