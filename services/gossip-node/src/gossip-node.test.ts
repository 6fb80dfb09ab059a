/** Tests gossip nodes on loopback with standard gRPC clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  Client,
  credentials,
  status,
  type ClientReadableStream,
  type MethodDefinition,
  type ServiceDefinition,
} from '@grpc/grpc-js';
import { service as healthService } from 'grpc-health-check';
import { parseClusterName, parseElectionName, parseNodeId, type LeaderRecord } from '@herald/core';
import { MemberError } from '@herald/member';
import { eventually } from '@herald/testbed';
import { channelOptions, NodeClient } from '@herald/wire';
import { createGossipNode, type GossipNode, type GossipNodeOptions } from './gossip-node.ts';

const election = parseElectionName('payments');

function record(epoch: number): LeaderRecord {
  return {
    kind: 'leader',
    election,
    version: { lineage: 0, epoch: BigInt(epoch), sequence: BigInt(epoch), renewal: 0 },
    issuer: parseNodeId('elector-a'),
    validityMs: 60_000,
    leader: { id: parseNodeId('service'), address: '127.0.0.1:80', metadata: {} },
  };
}

function start(name: string, options: Partial<GossipNodeOptions> = {}): Promise<GossipNode> {
  return createGossipNode({
    cluster: parseClusterName('gossip-node-tests'),
    nodeId: parseNodeId(name),
    listen: { host: '127.0.0.1', port: 0 },
    seeds: [],
    tuning: { redialMsMax: 100, isolationMs: 100 },
    ...options,
  });
}

const options = { ...channelOptions.query, 'grpc.use_local_subchannel_pool': 1 };
const insecure = credentials.createInsecure();

/** The standard health client, made from its service's definition. */
class HealthProbe {
  readonly #client: Client;

  constructor(address: string) {
    this.#client = new Client(address, insecure, options);
  }

  async status(service: string): Promise<string> {
    const { path, requestSerialize, responseDeserialize } = methodOf('Check');
    const answer = await new Promise<unknown>((resolve, reject) => {
      this.#client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        { service },
        (error, answer) => {
          if (error === null) resolve(answer);
          else reject(error);
        },
      );
    });
    return (answer as { readonly status: string }).status;
  }

  watch(service: string): ClientReadableStream<unknown> {
    const { path, requestSerialize, responseDeserialize } = methodOf('Watch');
    const request = { service };
    return this.#client.makeServerStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
    );
  }

  [Symbol.dispose](): void {
    this.#client.close();
  }
}

function methodOf(name: 'Check' | 'Watch'): MethodDefinition<object, object> {
  const definition = (healthService as ServiceDefinition)[name];
  assert.ok(definition !== undefined);
  return definition as MethodDefinition<object, object>;
}

test('a node answers with a record that another node has published', async () => {
  await using first = await start('node-a');
  await using second = await start('node-b', { seeds: [first.address] });
  await eventually('both are linked', () => second.member.links().length === 1);
  first.member.publish(record(7));
  await eventually('the record has spread', () => second.member.leader(election) !== undefined);
  const client = new NodeClient(second.address, insecure, options);
  const answer = await new Promise((resolve, reject) => {
    client.getLeader({ election, minVersion: undefined }, (error, answer) => {
      if (error === null) resolve(answer?.carried?.sealed.record.version.epoch);
      else reject(error);
    });
  });
  assert.equal(answer, 7n);
  client.close();
});

test('only a node without seeds logs that it is alone', async () => {
  const alone: string[] = [];
  const note = (_fields: object, message: string): void => {
    if (message.startsWith('alone')) alone.push(message);
  };
  const logger = { debug: () => undefined, info: note, warn: note, error: note };
  await using first = await start('node-a', { logger });
  assert.deepEqual(alone, ['alone: waits for others to join it']);
  await using second = await start('node-b', { seeds: [first.address], logger });
  await eventually('both are linked', () => second.member.links().length === 1);
  assert.equal(alone.length, 1);
});

test('an isolated node reports NOT_SERVING for herald.v1.Node, but SERVING for the process', async () => {
  const first = await start('node-a');
  await using second = await start('node-b', { seeds: [first.address] });
  using probe = new HealthProbe(second.address);
  assert.equal(await probe.status(''), 'SERVING');
  await eventually('both are linked', () => second.member.links().length === 1);
  const isServing = async () => (await probe.status('herald.v1.Node')) === 'SERVING';
  await eventually('its answers count', isServing);
  await first.close();
  await eventually(
    'isolation shows',
    async () => (await probe.status('herald.v1.Node')) === 'NOT_SERVING',
  );
  assert.equal(await probe.status(''), 'SERVING');
  await assert.rejects(probe.status('herald.v1.Nonsense'), { code: status.NOT_FOUND });
});

test('health watchers receive NOT_SERVING before the node stops', async () => {
  const node = await start('node-a');
  using probe = new HealthProbe(node.address);
  const watch = probe.watch('');
  const statuses: string[] = [];
  watch.on('data', (answer: { status: string }) => statuses.push(answer.status));
  watch.on('error', () => statuses.push('gone'));
  await eventually('the first status', () => statuses.length === 1);
  await node.close();
  await eventually('the end', () => statuses.at(-1) === 'gone');
  assert.deepEqual(statuses, ['SERVING', 'NOT_SERVING', 'gone']);
});

test('reflection lists the services of every node in the process, and health', async () => {
  await using first = await start('node-a');
  await using second = await start('node-b');
  for (const { address } of [first, second]) {
    const services = await listServices(address);
    assert.match(services, /herald\.v1\.Node/);
    assert.match(services, /herald\.v1\.Gossip/);
    assert.match(services, /grpc\.health\.v1\.Health/);
  }
});

/** Lists services through reflection, as grpcurl does. It uses raw protobuf bytes, where field 7 is `list_services`. */
function listServices(address: string): Promise<string> {
  const client = new Client(address, insecure, options);
  const path = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo';
  const asIs = (bytes: Buffer): Buffer => bytes;
  return new Promise<string>((resolve, reject) => {
    const stream = client.makeBidiStreamRequest(path, asIs, asIs);
    stream.on('error', reject);
    stream.on('data', (bytes: Buffer) => {
      resolve(bytes.toString('latin1'));
      stream.end();
    });
    stream.write(Buffer.from([0x3a, 1, 0x2a]));
  }).finally(() => {
    client.close();
  });
}

test('starting a node on a port in use fails with ADDRESS_IN_USE', async () => {
  await using node = await start('node-a');
  const port = Number(node.address.split(':').at(-1));
  await assert.rejects(start('node-b', { listen: { host: '127.0.0.1', port } }), (error) => {
    assert.ok(error instanceof MemberError);
    assert.equal(error.code, 'ADDRESS_IN_USE');
    return true;
  });
});

test('200 nodes in one process use less than 256 KiB of heap each', async () => {
  await start('warm-up').then((node) => node.close());
  const before = process.memoryUsage().heapUsed;
  const nodes = await Promise.all(Array.from({ length: 200 }, (_, index) => start(`n-${index}`)));
  const perNodeKib = (process.memoryUsage().heapUsed - before) / nodes.length / 1_024;
  await Promise.all(nodes.map((node) => node.close()));
  assert.ok(perNodeKib < 256, `${perNodeKib.toFixed(0)} KiB per node`);
});
