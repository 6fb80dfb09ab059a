/** Tests the `Node` gRPC service of real members over loopback. */
import assert from 'node:assert/strict';
import { connect as connectHttp2 } from 'node:http2';
import { connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { credentials, status, type ClientReadableStream, type ServiceError } from '@grpc/grpc-js';
import { parseAddress, type parseElectionName } from '@herald/core';
import { eventually, listenOnLoopback } from '@herald/testbed';
import {
  addNodeService,
  channelOptions,
  NodeClient,
  nodeService,
  type GetLeaderRequest,
  type LeaderAnswer,
  type ListMembersRequest,
  type MemberList,
} from '@herald/wire';
import type { Member } from './member.ts';
import {
  nodeServiceHandlers,
  nodeWatchesMax,
  watchSilenceMs,
  type NodeServiceOptions,
} from './node-service.ts';
import type { MemberOptions } from './create-member.ts';
import {
  leaderRecord,
  listenPortOf,
  startMember,
  testCluster,
  testElection,
} from './test-support/members.ts';

const anyAddress = parseAddress('127.0.0.1:1');

interface TestNode extends AsyncDisposable {
  readonly member: Member;
  readonly client: NodeClient;
}

async function startNode(
  name: string,
  options: NodeServiceOptions &
    Pick<MemberOptions, 'server'> & { readonly seeds?: readonly Member[] } = {},
): Promise<TestNode> {
  const started = await startMember(name, {
    ...(options.server === undefined ? {} : { server: options.server }),
    seeds: (options.seeds ?? []).map(({ address }) => address),
    addServices: (server, member) => {
      addNodeService(server, nodeServiceHandlers(member, options));
    },
  });
  const client = new NodeClient(started.address, credentials.createInsecure(), {
    ...channelOptions.query,
    'grpc.use_local_subchannel_pool': 1,
  });
  const stop = async (): Promise<void> => {
    client.close();
    await started.close();
  };
  return { member: started, client, [Symbol.asyncDispose]: stop };
}

function getLeader(client: NodeClient, request: Partial<GetLeaderRequest>): Promise<LeaderAnswer> {
  return new Promise((resolve, reject) => {
    const full = { election: testElection, minVersion: undefined, ...request };
    client.getLeader(full, (error, answer) => {
      if (error === null && answer !== undefined) resolve(answer);
      else reject(error ?? new Error('no answer'));
    });
  });
}

/** Collects the responses of a watch stream. `ended` resolves when the stream ends, with its error if any. */
function collect(stream: ClientReadableStream<LeaderAnswer>): {
  readonly answers: LeaderAnswer[];
  readonly ended: Promise<ServiceError | undefined>;
} {
  const answers: LeaderAnswer[] = [];
  stream.on('data', (answer: LeaderAnswer) => answers.push(answer));
  const ended = new Promise<ServiceError | undefined>((resolve) => {
    stream.on('error', (error) => {
      resolve(error as ServiceError);
    });
    stream.on('end', () => {
      resolve(undefined);
    });
  });
  return { answers, ended };
}

const watchRequest = { election: testElection, minVersion: undefined, includeRenewals: false };

test('GetLeader returns the stored record with its age and remaining validity', async () => {
  await using node = await startNode('node-a');
  assert.equal((await getLeader(node.client, {})).status, 'unknown');
  node.member.publish(leaderRecord(7, { validityMs: 60_000 }), 1_000);
  const answer = await getLeader(node.client, {});
  assert.equal(answer.status, 'current');
  assert.equal(answer.carried?.sealed.record.version.epoch, 7n);
  assert.ok(answer.carried.ageMs >= 1_000);
  assert.ok(Math.abs(answer.validForMs - (60_000 - answer.carried.ageMs)) < 0.001);
  assert.equal(answer.nodeId, 'node-a');
  assert.equal(answer.behind, false);
});

test('GetLeader sets "behind" and suggests other members if the caller knows a newer version', async () => {
  await using first = await startNode('node-a');
  await using second = await startNode('node-b', { seeds: [first.member] });
  await eventually('both are linked', () => second.member.links().length === 1);
  second.member.publish(leaderRecord(7));
  const { version } = leaderRecord(9);
  const answer = await getLeader(second.client, { minVersion: version });
  assert.equal(answer.behind, true);
  assert.deepEqual(answer.ask, [first.member.address]);
  // A renewal that is still in transit does not make the member count as behind.
  const renewed = leaderRecord(7, { renewal: 5 }).version;
  assert.equal((await getLeader(second.client, { minVersion: renewed })).behind, false);
});

test('P13.5: a member serves a burst of GetLeader requests over several event loop iterations', async (t) => {
  await using node = await startNode('node-a');
  const answer = node.member.answer.bind(node.member);
  const answersByTurn: number[] = [];
  let inTurn = 0;
  t.mock.method(node.member, 'answer', (...given: Parameters<Member['answer']>) => {
    if (inTurn++ === 0) {
      setImmediate(() => {
        answersByTurn.push(inTurn);
        inTurn = 0;
      });
    }
    return answer(...given);
  });
  await Promise.all(Array.from({ length: 400 }, () => getLeader(node.client, {})));
  // The limit is generous, because one iteration as measured here can span two batches of the request queue.
  assert.ok(Math.max(...answersByTurn) <= 200, String(answersByTurn));
});

function listMembers(client: NodeClient, request: ListMembersRequest = {}): Promise<MemberList> {
  return new Promise((resolve, reject) => {
    client.listMembers(request, (error, answer) => {
      if (error === null && answer !== undefined) resolve(answer);
      else reject(error ?? new Error('no answer'));
    });
  });
}

test('ListMembers returns the member itself and its known peers', async () => {
  await using first = await startNode('node-a');
  await using second = await startNode('node-b', { seeds: [first.member] });
  await eventually('both are linked', () => second.member.links().length === 1);
  const list = await listMembers(second.client);
  assert.equal(list.cluster, testCluster);
  assert.deepEqual(
    list.members.map(({ contact, linked, self }) => [contact.nodeId, linked, self]),
    [
      ['node-a', true, false],
      ['node-b', false, true],
    ],
  );
  assert.deepEqual(
    list.members.map(({ phi }) => typeof phi),
    ['number', 'undefined'],
    'only a link has a phi',
  );
});

test('ListMembers accepts up to 64 long addresses in a request for a sample', async () => {
  await using first = await startNode('node-a');
  await using second = await startNode('node-b', { seeds: [first.member] });
  await eventually('both are known', () => second.member.members().members.length === 2);
  const addresses = Array.from({ length: 64 }, (_, index) =>
    parseAddress(`${`${'a'.repeat(60)}.`.repeat(4)}example:${index + 1}`),
  );
  const sample = await listMembers(second.client, { pageSize: 1, sampleSize: 32, addresses });
  assert.equal(sample.members.length, 2);
  assert.equal(sample.nextPageToken, undefined);
  await assert.rejects(
    listMembers(second.client, { sampleSize: 1, addresses: [...addresses, anyAddress] }),
    /addresses.*at most 64/,
  );
});

test('WatchLeader streams the current state and each change, and includes renewals only if requested', async () => {
  await using node = await startNode('node-a');
  const plain = collect(node.client.watchLeader(watchRequest));
  const all = collect(node.client.watchLeader({ ...watchRequest, includeRenewals: true }));
  // A set, because the watch repeats its last response as a heartbeat.
  const renewals = (): Set<number | undefined> =>
    new Set(all.answers.map(({ carried }) => renewalOf(carried)));
  await eventually('the first answers', () => plain.answers.length === 1 && renewals().size === 1);
  assert.equal(plain.answers[0]?.status, 'unknown');
  node.member.publish(leaderRecord(7));
  await eventually('the leader', () => renewals().size === 2);
  node.member.publish(leaderRecord(7, { renewal: 1 }));
  await eventually('the renewal', () => renewals().size === 3);
  node.member.publish(leaderRecord(9));
  await eventually('the successor', () => plain.answers.length === 3 && renewals().size === 4);
  assert.deepEqual(
    plain.answers.slice(1).map(({ carried }) => carried?.sealed.record.version.epoch),
    [7n, 9n],
  );
});

/** Epoch and renewal in one number. */
function renewalOf(carried: LeaderAnswer['carried']): number | undefined {
  const version = carried?.sealed.record.version;
  return version && Number(version.epoch) * 100 + version.renewal;
}

test('P4: a watch that includes renewals repeats its response about once a second', async () => {
  await using node = await startNode('node-a');
  node.member.publish(leaderRecord(7, { validityMs: 60_000 }));
  const plain = collect(node.client.watchLeader(watchRequest));
  const all = collect(node.client.watchLeader({ ...watchRequest, includeRenewals: true }));
  const startedMs = performance.now();
  await eventually('two repetitions', () => all.answers.length === 3);
  assert.ok(performance.now() - startedMs >= 2 * watchSilenceMs - 50);
  const ages = all.answers.map(({ carried }) => carried?.ageMs ?? 0);
  assert.ok(
    ages[2]! - ages[0]! >= 2 * watchSilenceMs - 50,
    'each says how old the record is by then',
  );
  assert.equal(plain.answers.length, 1);
});

test('P2: WatchLeader sets "behind" until the member has reached the requested minVersion', async () => {
  await using node = await startNode('node-a');
  node.member.publish(leaderRecord(7));
  const { version } = leaderRecord(9);
  const { answers } = collect(node.client.watchLeader({ ...watchRequest, minVersion: version }));
  await eventually('the first answer', () => answers.length === 1);
  node.member.publish(leaderRecord(8));
  await eventually('the second answer', () => answers.length === 2);
  node.member.publish(leaderRecord(9));
  await eventually('the third answer', () => answers.length === 3);
  assert.deepEqual(
    answers.map(({ behind }) => behind),
    [true, true, false],
  );
});

test('a paused watch stream skips outdated responses and gets the newest response when it resumes', async () => {
  await using node = await startNode('node-a');
  const stream = node.client.watchLeader({ ...watchRequest, includeRenewals: true });
  stream.on('error', () => undefined);
  const first = await new Promise<LeaderAnswer>((resolve) => stream.once('data', resolve));
  assert.equal(first.status, 'unknown');
  stream.pause();
  const last = 5_000;
  // Makes the records so large that a thousand of them far exceed the HTTP/2 flow control window of any Node version.
  const metadata = Object.fromEntries(['a', 'b', 'c'].map((key) => [key, key.repeat(1_000)]));
  for (let renewal = 0; renewal <= last; renewal++) {
    node.member.publish(leaderRecord(7, { renewal, metadata }));
    // Lets the stream write as much as it can.
    if (renewal % 20 === 0) await new Promise((resolve) => setImmediate(resolve));
  }
  const received: number[] = [];
  stream.on('data', ({ carried }: LeaderAnswer) => {
    received.push(carried?.sealed.record.version.renewal ?? -1);
  });
  stream.resume();
  await eventually('the newest', () => received.at(-1) === last);
  assert.ok(
    received.every((renewal, index) => index === 0 || renewal > (received[index - 1] ?? 0)),
  );
  // The reader gets what fits the stream's flow control windows, not everything that was published.
  assert.ok(received.length < 1_000, `${String(received.length)} answers`);
  stream.cancel();
});

test('watches beyond the limit are refused until an open watch ends', async () => {
  await using node = await startNode('node-a', { watchesMax: 2 });
  const open = [0, 1].map(() => node.client.watchLeader(watchRequest));
  const collected = open.map(collect);
  await eventually('both watches', () => collected.every(({ answers }) => answers.length === 1));
  const refused = await collect(node.client.watchLeader(watchRequest)).ended;
  assert.equal(refused?.code, status.RESOURCE_EXHAUSTED);
  assert.match(refused.details, /serves 2 watches already; ask another one/);
  open[0]?.cancel();
  await eventually('the place', () => node.member.stats().watchers === 1);
  const again = collect(node.client.watchLeader(watchRequest));
  await eventually('the third watch', () => again.answers.length === 1);
  open[1]?.cancel();
});

test('a connection with the maximum number of watches can still make a GetLeader call', async (t) => {
  await using node = await startNode('node-a');
  // Use raw HTTP/2 streams, which are far cheaper than grpc-js calls. Client and server share this event loop, and
  // thousands of grpc-js calls could block it until a keepalive ping times out and drops the connection.
  const session = connectHttp2(`http://${node.member.address}`);
  t.after(() => session.destroy());
  const errors: unknown[] = [];
  session.on('error', (error) => errors.push(error));
  let answerCount = 0;
  const send = (path: string, message: Buffer): void => {
    const head = Buffer.alloc(5);
    head.writeUInt32BE(message.length, 1);
    session
      .request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' })
      .on('error', (error) => errors.push(error))
      .once('data', () => answerCount++)
      .end(Buffer.concat([head, message]));
  };
  const untilAnswered = (count: number) =>
    eventually(`${count} answers`, () => {
      assert.deepEqual(errors.slice(0, 1), []);
      return answerCount === count;
    });
  const { getLeader: get, watchLeader: watch } = nodeService;
  for (let count = 1; count <= nodeWatchesMax; count++) {
    send(watch.path, watch.requestSerialize(watchRequest));
    if (count % 128 === 0) await untilAnswered(count);
  }
  assert.equal(node.member.stats().watchers, nodeWatchesMax);
  send(get.path, get.requestSerialize({ election: testElection, minVersion: undefined }));
  await untilAnswered(nodeWatchesMax + 1);
});

test('the server ends a watch when the client stops answering keepalive pings', async () => {
  // The timeout is long enough for a healthy client to answer a ping on a busy machine.
  const pings = { 'grpc.keepalive_time_ms': 50, 'grpc.keepalive_timeout_ms': 1_500 };
  await using node = await startNode('node-a', { server: pings });
  // A TCP proxy between client and server. Pausing it keeps the connections open but stops all traffic.
  const sockets: Socket[] = [];
  const relay = createServer((inbound) => {
    const outbound = connect(listenPortOf(node.member), '127.0.0.1');
    inbound.pipe(outbound).pipe(inbound);
    for (const socket of [inbound, outbound]) sockets.push(socket.on('error', () => undefined));
  });
  const port = await listenOnLoopback(relay);
  const client = new NodeClient(
    `127.0.0.1:${port}`,
    credentials.createInsecure(),
    channelOptions.query,
  );
  const { answers } = collect(client.watchLeader(watchRequest));
  await eventually('the watch', () => answers.length === 1);
  for (const socket of sockets) socket.unpipe().pause();
  await eventually('the end of the watch', () => node.member.stats().watchers === 0);
  client.close();
  relay.close();
  for (const socket of sockets) socket.destroy();
});

test('a member that stops ends its watches with UNAVAILABLE', async () => {
  await using node = await startNode('node-a');
  const watch = collect(node.client.watchLeader(watchRequest));
  await eventually('the watch', () => watch.answers.length === 1);
  await node.member.close();
  const error = await watch.ended;
  assert.equal(error?.code, status.UNAVAILABLE);
  assert.match(error.details, /stopping/);
});

test('GetLeader rejects an invalid election name with an error that names the field', async () => {
  await using node = await startNode('node-a');
  const bad = 'no spaces' as ReturnType<typeof parseElectionName>;
  await assert.rejects(getLeader(node.client, { election: bad }), (thrown: ServiceError) => {
    // Either the client's serialiser or the server rejects it.
    assert.ok(
      [status.INVALID_ARGUMENT, status.INTERNAL].includes(thrown.code),
      String(thrown.code),
    );
    assert.match(thrown.message, /election/);
    return true;
  });
});
