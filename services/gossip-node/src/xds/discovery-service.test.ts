/** The discovery service over gRPC, asked by a client that was made from the proto file alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import {
  credentials,
  loadPackageDefinition,
  status,
  type CallOptions,
  type Client,
  type ClientDuplexStream,
  type ServiceError,
} from '@grpc/grpc-js';
import { loadSync, type MessageTypeDefinition } from '@grpc/proto-loader';
import {
  parseAddress,
  parseClusterName,
  parseElectionName,
  parseNodeId,
  type Version,
} from '@herald/core';
import { createMember } from '@herald/member';
import { patienceMs } from '@herald/testbed';
import { createGossipNode, type GossipNode, type GossipNodeOptions } from '../gossip-node.ts';

const definition = loadSync('envoy/discovery.proto', {
  includeDirs: [fileURLToPath(new URL('../../../../proto', import.meta.url))],
  defaults: true,
});
const packageName = 'envoy.service.discovery.v3';
const { AggregatedDiscoveryService: DiscoveryClient } = (
  loadPackageDefinition(definition) as unknown as {
    envoy: { service: { discovery: { v3: Record<string, new (...args: unknown[]) => Client> } } };
  }
).envoy.service.discovery.v3;

const endpointsUrl = 'type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment';

interface Answer {
  readonly typeUrl: string;
  readonly nonce: string;
  readonly resources: readonly { readonly value: Buffer }[];
}

/** One stream of a client that follows elections by their endpoints. */
class Follower {
  readonly #client: Client;
  readonly #stream: ClientDuplexStream<object, Answer>;
  readonly #answers: AsyncIterator<Answer>;
  readonly ended: Promise<ServiceError>;
  #names: readonly string[] = [];

  constructor(address: string) {
    assert.ok(DiscoveryClient !== undefined);
    this.#client = new DiscoveryClient(address, credentials.createInsecure());
    const open = this.#client as unknown as {
      streamAggregatedResources(options: CallOptions): ClientDuplexStream<object, Answer>;
    };
    // If an answer never comes, the deadline fails the test.
    // eslint-disable-next-line no-restricted-properties -- gRPC takes a deadline as a time of day
    this.#stream = open.streamAggregatedResources({ deadline: Date.now() + patienceMs });
    this.ended = new Promise((resolve) => {
      this.#stream.on('error', (error) => {
        resolve(error as ServiceError);
      });
    });
    this.#answers = this.#stream[Symbol.asyncIterator]() as AsyncIterator<Answer>;
  }

  ask(names: readonly string[], responseNonce = ''): void {
    this.#names = names;
    this.#stream.write({ resourceNames: names, responseNonce, typeUrl: endpointsUrl });
  }

  /** The next answer, acknowledged, as `name=host:port`. */
  async next(): Promise<readonly string[]> {
    const { value } = (await this.#answers.next()) as { value: Answer };
    const codec = definition[`${packageName}.ClusterLoadAssignment`] as unknown as {
      deserialize: MessageTypeDefinition<object, Assignment>['deserialize'];
    };
    const assignments = value.resources.map((resource) => codec.deserialize(resource.value));
    this.ask(this.#names, value.nonce);
    return assignments.map(({ clusterName, endpoints: [locality] }) => {
      const { address, portValue } = locality!.lbEndpoints[0]!.endpoint.address.socketAddress;
      return `${clusterName}=${address}:${portValue}`;
    });
  }

  [Symbol.dispose](): void {
    this.#stream.cancel();
    this.#client.close();
  }
}

interface Assignment {
  readonly clusterName: string;
  readonly endpoints: readonly {
    readonly lbEndpoints: readonly {
      readonly endpoint: {
        readonly address: {
          readonly socketAddress: { readonly address: string; readonly portValue: number };
        };
      };
    }[];
  }[];
}

function start(options: Partial<GossipNodeOptions> = {}): Promise<GossipNode> {
  return createGossipNode({
    cluster: parseClusterName('xds-tests'),
    nodeId: parseNodeId('node'),
    seeds: [],
    listen: { host: '127.0.0.1', port: 0 },
    ...options,
  });
}

const election = parseElectionName('payments');
const issuer = parseNodeId('elector');

function versionOf(epoch: number, sequence = epoch): Version {
  return { lineage: 0, epoch: BigInt(epoch), sequence: BigInt(sequence), renewal: 0 };
}

function lead({ member }: GossipNode, epoch: number, at: string, validityMs = 60_000): void {
  const leader = { id: issuer, address: parseAddress(at), metadata: {} };
  const version = versionOf(epoch);
  member.publish({ kind: 'leader', election, version, issuer, validityMs, leader });
}

test('a client gets the address of each leader, and a closed port while there is none', async () => {
  let answers = 0;
  await using node = await start({ endpointsSent: () => answers++ });
  using follower = new Follower(node.address);
  follower.ask(['payments']);
  lead(node, 1, '10.0.0.1:80');
  assert.deepEqual(await follower.next(), ['payments=10.0.0.1:80']);
  lead(node, 2, '[fd00::2]:81');
  assert.deepEqual(await follower.next(), ['payments=fd00::2:81']);
  node.member.publish({ kind: 'vacancy', election, version: versionOf(2, 3), issuer });
  assert.deepEqual(await follower.next(), ['payments=127.0.0.1:1']);
  lead(node, 4, '10.0.0.4:80', 1_000);
  assert.deepEqual(await follower.next(), ['payments=10.0.0.4:80']);
  assert.deepEqual(await follower.next(), ['payments=127.0.0.1:1'], 'the claim has expired');
  assert.equal(answers, 5);
});

test('P9: a node takes no endpoint away until it has joined an elector', async () => {
  await using node = await start();
  using follower = new Follower(node.address);
  lead(node, 1, 'nowhere.invalid:80');
  follower.ask(['payments', 'reports', '!']);
  assert.deepEqual(await follower.next(), ['!=127.0.0.1:1']);
  lead(node, 2, '10.0.0.1:80');
  assert.deepEqual(await follower.next(), ['payments=10.0.0.1:80', '!=127.0.0.1:1']);
  await using elector = await createMember({
    cluster: parseClusterName('xds-tests'),
    nodeId: issuer,
    role: 'elector',
    seeds: [node.address],
    listen: { host: '127.0.0.1', port: 0 },
  });
  assert.ok((await follower.next()).includes('reports=127.0.0.1:1'), elector.address);
});

test('the host name of a leader is resolved, and an unknown one counts as no leader', async () => {
  await using node = await start();
  using follower = new Follower(node.address);
  lead(node, 1, 'localhost:80');
  follower.ask(['payments']);
  assert.deepEqual(await follower.next(), ['payments=127.0.0.1:80']);
  lead(node, 2, 'nowhere.invalid:80');
  assert.deepEqual(await follower.next(), ['payments=127.0.0.1:1']);
});

test('one stream follows many elections, including impossible names', async () => {
  await using node = await start();
  using follower = new Follower(node.address);
  follower.ask(['no election!']);
  assert.deepEqual(await follower.next(), ['no election!=127.0.0.1:1']);
  lead(node, 1, '10.0.0.1:80');
  follower.ask(['payments', 'no election!'], '1');
  const both = ['payments=10.0.0.1:80', 'no election!=127.0.0.1:1'];
  let answer = await follower.next();
  // Endpoints that need no look-up may be sent first.
  if (answer.length === 1) answer = await follower.next();
  assert.deepEqual(answer, both);
});

test('P6: streams and followed elections are limited, and those that end no longer count', async () => {
  await using node = await start({ watchesMax: 3 });
  const first = new Follower(node.address);
  first.ask(['a!', 'b']);
  await first.next();
  using second = new Follower(node.address);
  assert.equal((await second.ended).code, status.RESOURCE_EXHAUSTED);
  first[Symbol.dispose]();
  for (;;) {
    using third = new Follower(node.address);
    third.ask(['a!', 'b']);
    const answered = third.next().then(() => 'answered');
    if ((await Promise.race([answered, third.ended])) === 'answered') break;
  }
  using greedy = new Follower(node.address);
  greedy.ask(['a', 'b', 'c']);
  assert.equal((await greedy.ended).code, status.RESOURCE_EXHAUSTED);
});

test('a node that stops ends its streams first, so that clients ask another one', async () => {
  const node = await start();
  using follower = new Follower(node.address);
  lead(node, 1, '10.0.0.1:80');
  follower.ask(['payments']);
  await follower.next();
  const [error] = await Promise.all([follower.ended, node.close()]);
  assert.equal(error.code, status.UNAVAILABLE);
  assert.match(error.details, /this member is stopping/);
});

test('an invalid request is refused with the field that is wrong', async () => {
  await using node = await start();
  using follower = new Follower(node.address);
  follower.ask(Array.from({ length: 257 }, (_, index) => `election-${index}`));
  const { code, details } = await follower.ended;
  assert.equal(code, status.INVALID_ARGUMENT);
  assert.match(details, /resource_names: must have at most 256 entries/);
});

test("a name with a port means that port of the leader's host, and nobody while nobody leads", async () => {
  await using node = await start();
  lead(node, 1, '10.0.0.1:8080');
  using follower = new Follower(node.address);
  const until = async (...expected: string[]): Promise<void> => {
    while (!isDeepStrictEqual(await follower.next(), expected));
  };
  follower.ask(['payments', 'payments:9090', 'payments:65536']);
  const invalid = 'payments:65536=127.0.0.1:1';
  await until('payments=10.0.0.1:8080', 'payments:9090=10.0.0.1:9090', invalid);
  lead(node, 2, '[fd00::2]:8081');
  await until('payments=fd00::2:8081', 'payments:9090=fd00::2:9090', invalid);
  node.member.publish({ kind: 'vacancy', election, version: versionOf(2, 3), issuer });
  await until('payments=127.0.0.1:1', 'payments:9090=127.0.0.1:1', invalid);
});
