/** Stock gRPC clients follow a leader by xDS, without any code of Herald. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  parseAddress,
  splitAddress,
  parseClusterName,
  parseElectionName,
  parseNodeId,
  type LeaderRecord,
} from '@herald/core';
import { createGossipNode, type GossipNode } from '@herald/gossip-node';
import { spreadOf } from '@herald/lab';
import { eventually, patienceMs, temporaryFolder } from '@herald/testbed';
import { whyMissing } from '../deploy/tools.ts';
import { Replica } from './replica.ts';
import { python, startClient, stockClients } from './stock-clients.ts';

const cluster = parseClusterName('xds');
const election = parseElectionName('payments');
const issuer = parseNodeId('elector');
const changes = 40;
const soon = { timeoutMs: patienceMs, pollMs: 1 };

/** Publishes leader records, as an elector would. */
class Election {
  readonly #node: GossipNode;
  #revision = 0n;
  #epoch = 0n;

  constructor(node: GossipNode) {
    this.#node = node;
  }

  lead({ address }: Pick<Replica, 'address'>): void {
    this.#epoch = ++this.#revision;
    const leader = { id: issuer, address, metadata: {} };
    const validityMs = 3_600_000;
    this.#publish({ kind: 'leader', validityMs, leader });
  }

  vacate(): void {
    this.#revision++;
    this.#publish({ kind: 'vacancy' });
  }

  #publish(says: DistributiveOmit<LeaderRecord, 'election' | 'version' | 'issuer'>): void {
    const version = { lineage: 0, epoch: this.#epoch, sequence: this.#revision, renewal: 0 };
    this.#node.member.publish({ ...says, election, version, issuer });
  }
}

type DistributiveOmit<Union, Key extends PropertyKey> = Union extends unknown
  ? Omit<Union, Key>
  : never;

const missing = await Promise.all(stockClients.map(({ tools }) => whyMissing(...tools)));

for (const [index, { install, language }] of stockClients.entries()) {
  describe(`a gRPC client in ${language}`, { skip: missing[index] ?? false }, () => {
    it('follows the leader without a failed call, and calls nobody while nobody leads', async (t) => {
      await using folder = await temporaryFolder('herald-xds');
      const command = await install(folder.path);
      await using node = await createGossipNode({
        cluster,
        nodeId: parseNodeId('node'),
        seeds: [],
        listen: { host: '127.0.0.1', port: 0 },
      });
      const election = new Election(node);
      using a = await Replica.start();
      using b = await Replica.start();
      election.lead(a);
      const server = { server_uri: node.address, channel_creds: [{ type: 'insecure' }] };
      await using running = await startClient(command, folder.path, server);
      await a.called();

      const tookMs: number[] = [];
      for (let change = 0; change < changes; change++) {
        const next = change % 2 === 0 ? b : a;
        const startMs = performance.now();
        election.lead(next);
        await next.called();
        tookMs.push(performance.now() - startMs);
      }
      assert.deepEqual(running.failures, []);
      const { p50Ms, maxMs } = spreadOf(tookMs) ?? {};
      t.diagnostic(`${language}: ${p50Ms?.toFixed(1)} ms (p50), ${maxMs?.toFixed(1)} ms (max)`);

      election.vacate();
      await eventually('a call to fail', () => running.failures.length > 0, soon);
      const calls = a.calls + b.calls;
      await eventually('more calls to fail', () => running.failures.length > 5, soon);
      assert.equal(a.calls + b.calls, calls);
      election.lead(b);
      await b.called();

      if (language !== python.language) return;
      election.lead({ address: parseAddress('127.0.0.1:1') });
      const target = `xds:///payments:${splitAddress(a.address).port}`;
      await using second = await startClient([...command, target], folder.path, server);
      await a.called();
      assert.deepEqual(second.failures, []);
    });
  });
}
