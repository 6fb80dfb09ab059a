/** Tests the request queue with a real gRPC server. The tests control the clock and the event loop iterations. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { promisify } from 'node:util';
import {
  credentials,
  Server,
  ServerCredentials,
  status,
  type ClientUnaryCall,
  type ServerInterceptor,
  type ServiceError,
} from '@grpc/grpc-js';
import { parseNodeId } from '@herald/core';
import { eventually } from '@herald/testbed';
import {
  addNodeService,
  answerFieldsOf,
  channelOptions,
  NodeClient,
  type LeaderAnswer,
} from '@herald/wire';
import { silentLogger } from '../base/options.ts';
import { requestLimits, RequestQueue } from './request-queue.ts';
import { testCluster, testElection } from '../test-support/members.ts';

const { overloadConnectionThreshold, perIteration, waitMsMax } = requestLimits;
const request = { election: testElection, minVersion: undefined };
const answer: LeaderAnswer = {
  ...answerFieldsOf(undefined, 0),
  behind: false,
  ask: [],
  nodeId: parseNodeId('node-a'),
};

class Fixture implements Disposable {
  nowMs = 0;
  isClient = true;
  answered = 0;
  readonly refusals: ServiceError[] = [];
  readonly warnings: string[] = [];
  /** The callbacks that the queue has scheduled for the end of the event loop iteration. */
  readonly callbacks: (() => void)[] = [];
  readonly #clients: NodeClient[] = [];
  readonly #server: Server;
  #arrived = 0;
  #port = 0;

  private constructor() {
    const warn = (_fields: object, text: string): void => void this.warnings.push(text);
    const queue = new RequestQueue(
      () => this.isClient,
      { ...silentLogger, warn },
      () => this.nowMs,
      (callback) => this.callbacks.push(callback),
    );
    const counting: ServerInterceptor = (method, call) => {
      this.#arrived++;
      return queue.interceptor(method, call);
    };
    this.#server = new Server({ interceptors: [counting] });
    addNodeService(this.#server, {
      getLeader: (_call, callback) => {
        callback(null, answer);
      },
      watchLeader: (call) => call.write(answer),
      listMembers: (_call, callback) => {
        callback(null, { cluster: testCluster, members: [] });
      },
    });
  }

  static async open(): Promise<Fixture> {
    const fixture = new Fixture();
    const bind = promisify(fixture.#server.bindAsync.bind(fixture.#server));
    fixture.#port = await bind('127.0.0.1:0', ServerCredentials.createInsecure());
    return fixture;
  }

  connect(): NodeClient {
    const options = { ...channelOptions.query, 'grpc.use_local_subchannel_pool': 1 };
    const client = new NodeClient(`127.0.0.1:${this.#port}`, credentials.createInsecure(), options);
    this.#clients.push(client);
    return client;
  }

  readonly recordOutcome = (error: ServiceError | null): void => {
    if (error === null) this.answered++;
    else if (error.code !== status.CANCELLED) this.refusals.push(error);
  };

  /** Sends `each` requests on each new connection, and resolves when all have reached the queue. */
  async ask(connections: number, each = 1): Promise<ClientUnaryCall[]> {
    const calls = Array.from({ length: connections }, () => this.connect()).flatMap((client) =>
      Array.from({ length: each }, () => client.getLeader(request, this.recordOutcome)),
    );
    await this.arrivals(calls.length);
    return calls;
  }

  async arrivals(count: number): Promise<void> {
    const expected = this.#arrived + count;
    await eventually('the questions', () => this.#arrived === expected);
  }

  /** Uses up this iteration's quota of requests, so that further requests are queued. */
  async useUpQuota(): Promise<void> {
    await this.ask(1, perIteration);
    await this.outcomes(perIteration);
    this.answered = 0;
  }

  endIteration(): void {
    for (const callback of this.callbacks.splice(0)) callback();
  }

  drain(): void {
    while (this.callbacks.length > 0) this.endIteration();
  }

  async outcomes(count: number): Promise<{ answered: number; refused: number }> {
    await eventually('the outcomes', () => this.answered + this.refusals.length >= count);
    return { answered: this.answered, refused: this.refusals.length };
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients) client.close();
    this.#server.forceShutdown();
  }
}

test('P13.5: requests within the quota of an event loop iteration are served without queueing', async () => {
  using fixture = await Fixture.open();
  assert.equal(fixture.callbacks.length, 0);
  for (let iteration = 0; iteration < 3; iteration++) {
    await fixture.useUpQuota();
    fixture.nowMs += 60_000;
    fixture.endIteration();
    assert.equal(fixture.callbacks.length, 0);
  }
  assert.deepEqual(fixture.refusals, []);
});

test('P13.5: each event loop iteration serves a quarter of the queued requests, and at least 16', async () => {
  using fixture = await Fixture.open();
  await fixture.useUpQuota();
  await fixture.ask(1, 128);
  let iterations = 0;
  for (; fixture.callbacks.length > 0; iterations++) fixture.endIteration();
  // Seven iterations serve 32, 24, 18, 16, 16, 16 and 6 requests. The eighth finds the queue empty.
  assert.equal(iterations, 8);
  assert.deepEqual(await fixture.outcomes(128), { answered: 128, refused: 0 });
});

test('P13.5: even with many clients, no request is refused before it has waited for waitMsMax', async () => {
  using fixture = await Fixture.open();
  await fixture.useUpQuota();
  await fixture.ask(32);
  fixture.nowMs += waitMsMax;
  fixture.drain();
  assert.deepEqual(await fixture.outcomes(32), { answered: 32, refused: 0 });
  assert.deepEqual(fixture.warnings, []);
});

test('P13.5: requests from up to 16 connections are never refused, however long they wait', async () => {
  using fixture = await Fixture.open();
  await fixture.useUpQuota();
  await fixture.ask(overloadConnectionThreshold, 5);
  fixture.nowMs += 60_000;
  fixture.drain();
  assert.deepEqual(await fixture.outcomes(5 * overloadConnectionThreshold), {
    answered: 5 * overloadConnectionThreshold,
    refused: 0,
  });
});

test('P13.5: under overload, seven of eight overdue requests are refused with a retry delay', async () => {
  using fixture = await Fixture.open();
  await fixture.useUpQuota();
  await fixture.ask(24);
  fixture.nowMs += waitMsMax + 1;
  await fixture.ask(24);
  fixture.drain();
  assert.deepEqual(await fixture.outcomes(48), { answered: 3 + 24, refused: 21 });
  for (const { code, metadata } of fixture.refusals) {
    assert.equal(code, status.RESOURCE_EXHAUSTED);
    assert.deepEqual(metadata.get('grpc-retry-pushback-ms'), ['2000']);
  }
  assert.equal(fixture.warnings.length, 1);
  await fixture.ask(1);
  assert.equal((await fixture.outcomes(49)).refused, 21, 'the refusals end with the queue');
});

test("P13.5: WatchLeader calls are queued, but ListMembers calls and operators' calls bypass the queue", async () => {
  using fixture = await Fixture.open();
  await fixture.useUpQuota();
  const client = fixture.connect();
  const watch = client.watchLeader({ ...request, includeRenewals: true });
  let watched = 0;
  watch.on('data', () => watched++).on('error', () => undefined);
  await fixture.arrivals(1);
  client.listMembers({ sampleSize: 32 }, fixture.recordOutcome);
  await fixture.outcomes(1);
  fixture.isClient = false;
  client.getLeader(request, fixture.recordOutcome);
  assert.deepEqual(await fixture.outcomes(2), { answered: 2, refused: 0 });
  assert.equal(watched, 0);
  fixture.endIteration();
  await eventually('the watch', () => watched === 1);
});

test('cancelling queued requests does not affect other requests', async () => {
  using fixture = await Fixture.open();
  await fixture.useUpQuota();
  for (const call of await fixture.ask(20)) call.cancel();
  fixture.nowMs += waitMsMax + 1;
  await fixture.ask(1);
  fixture.drain();
  assert.deepEqual(await fixture.outcomes(1), { answered: 1, refused: 0 });
});
