/** Tests against real errors of grpc-js on loopback, because only their text proves that nothing was sent. */
import assert from 'node:assert/strict';
import { createServer, type Server as TcpServer } from 'node:net';
import { test } from 'node:test';
import {
  Client as GrpcClient,
  Metadata,
  Server,
  credentials,
  status,
  type ServiceError,
  type handleUnaryCall,
} from '@grpc/grpc-js';
import { listenOnLoopback, patienceMs } from '@herald/testbed';
import { encodeRecord, notLeaderStatus } from '@herald/wire';
import { createClient } from '../create-client.ts';
import { areAllAt } from '../call/peers.ts';
import { claim, election } from '../test-support/fixture.ts';
import { answerOf, serve, startNode } from '../test-support/test-node.ts';
import { readGrpcFailure } from './grpc-work-failure.ts';

const patient = { insecure: true, timeoutMs: patienceMs };

const bytes = (value: Buffer): Buffer => value;
const path = '/test.Service/Do';

/** Sends one empty request; resolves with the answer, rejects with what grpc-js reports. */
function send(address: string, signal?: AbortSignal): Promise<string> {
  const client = new GrpcClient(address, credentials.createInsecure(), {
    'grpc.use_local_subchannel_pool': 1,
  });
  return new Promise<string>((resolve, reject) => {
    const call = client.makeUnaryRequest(path, bytes, bytes, Buffer.alloc(0), (error, answer) => {
      client.close();
      if (error === null) resolve(String(answer));
      else reject(error);
    });
    signal?.addEventListener('abort', () => {
      call.cancel();
    });
  });
}

async function errorOf(address: string): Promise<ServiceError> {
  try {
    await send(address);
  } catch (error) {
    return error as ServiceError;
  }
  throw new Error('the call was expected to fail');
}

/** A service whose one method is `handler`. */
async function startService(
  handler: handleUnaryCall<Buffer, Buffer>,
): Promise<AsyncDisposable & { readonly address: string }> {
  const server = new Server();
  const method = {
    path,
    requestStream: false,
    responseStream: false,
    requestSerialize: bytes,
    requestDeserialize: bytes,
    responseSerialize: bytes,
    responseDeserialize: bytes,
  } as const;
  server.addService({ do: method }, { do: handler });
  const address = await serve(server);
  const stop = async (): Promise<void> => {
    server.forceShutdown();
    return Promise.resolve();
  };
  return { address, [Symbol.asyncDispose]: stop };
}

function failing(
  code: status,
  details: string,
  metadata = new Metadata(),
): handleUnaryCall<Buffer, Buffer> {
  return (_call, callback) => {
    callback({ code, details, metadata });
  };
}

/** Whether `error` proves that nothing was sent to the leader at `address`. */
async function provesNotSent(error: unknown, address: string): Promise<boolean> {
  const failure = readGrpcFailure(error, address);
  return failure?.kind === 'not-sent' && areAllAt(failure.peers ?? [], address);
}

async function listen(server: TcpServer): Promise<string> {
  return `127.0.0.1:${await listenOnLoopback(server)}`;
}

test("ECONNREFUSED counts as not sent only if the error contains the leader's address", async () => {
  const server = createServer();
  const address = await listen(server);
  await new Promise((resolve) => server.close(resolve));
  const error = await errorOf(address);
  const port = address.split(':')[1] ?? '';
  for (const own of [address, `localhost:${port}`])
    assert.equal(await provesNotSent(error, own), true, own);
  for (const other of [`127.0.0.2:${port}`, '127.0.0.1:1', address.slice(0, -1)])
    assert.equal(await provesNotSent(error, other), false, other);
});

test("a DNS failure for the leader's host counts as not sent", async () => {
  // The error is constructed, because a real name server may take any time. The text is that of grpc-js.
  const details = 'Name resolution failed for target dns:no-such-host.invalid:80';
  const facts = { code: status.UNAVAILABLE, details, metadata: new Metadata() };
  const error = Object.assign(new Error(details), facts);
  assert.equal(await provesNotSent(error, 'no-such-host.invalid:80'), true);
  assert.equal(await provesNotSent(error, 'other-host.invalid:80'), false);
});

test('work may have run if the connection breaks during the call', async () => {
  const server = createServer((socket) => {
    socket.once('data', () => socket.destroy());
  });
  const address = await listen(server);
  const error = await errorOf(address);
  server.close();
  assert.equal(error.code, status.UNAVAILABLE);
  assert.deepEqual(readGrpcFailure(error, address), { kind: 'lost', retryAfterMs: 0 });
});

test('if the service forwards an UNAVAILABLE from its backend, the work may have run', async () => {
  const details =
    'No connection established. Last error: Error: connect ECONNREFUSED 127.0.0.1:1. Resolution note: ';
  await using service = await startService(failing(status.UNAVAILABLE, details));
  const error = await errorOf(service.address);
  assert.equal(error.details, details);
  assert.equal(await provesNotSent(error, service.address), false);
});

test('grpc-retry-pushback-ms sets the retry delay, and a negative or malformed value prevents a retry', async () => {
  const pushback = (text: string): Metadata => {
    const metadata = new Metadata();
    metadata.set('grpc-retry-pushback-ms', text);
    return metadata;
  };
  for (const [code, text, expected] of [
    [status.RESOURCE_EXHAUSTED, '250', { kind: 'busy', retryAfterMs: 250 }],
    [status.RESOURCE_EXHAUSTED, '-1', undefined],
    [status.RESOURCE_EXHAUSTED, 'soon', undefined],
    [status.UNAVAILABLE, '250', { kind: 'lost', retryAfterMs: 250 }],
    [status.UNAVAILABLE, '-1', undefined],
  ] as const) {
    await using service = await startService(failing(code, 'busy', pushback(text)));
    assert.deepEqual(readGrpcFailure(await errorOf(service.address), service.address), expected);
  }
  await using service = await startService(failing(status.RESOURCE_EXHAUSTED, 'quota'));
  assert.equal(readGrpcFailure(await errorOf(service.address), service.address), undefined);
});

test('readGrpcFailure ignores application statuses and errors that are not from grpc-js', async () => {
  for (const code of [status.FAILED_PRECONDITION, status.INTERNAL, status.ABORTED]) {
    await using service = await startService(failing(code, 'no'));
    assert.equal(readGrpcFailure(await errorOf(service.address), service.address), undefined);
  }
  for (const own of [undefined, 'text', new Error('x'), { code: 14 }]) {
    assert.equal(readGrpcFailure(own, '127.0.0.1:1'), undefined);
  }
});

test('withLeader retries at the leader that a gRPC NOT_LEADER refusal names', async () => {
  await using leader = await startService((_call, callback) => {
    callback(null, Buffer.from('done'));
  });
  const newest = claim(9, { electorAddress: undefined });
  const record = { ...newest, leader: { ...newest.leader, address: leader.address } };
  const known = { sealed: encodeRecord(record), ageMs: 3, hops: 1 };
  const refusal = notLeaderStatus({ election, known, retryAfterMs: undefined });
  await using former = await startService((_call, callback) => {
    callback(refusal);
  });
  const older = claim(7, { electorAddress: undefined });
  const stale = { ...older, leader: { ...older.leader, address: former.address } };
  await using node = await startNode({ answer: () => answerOf(stale) });
  await using client = createClient({ ...patient, seeds: [node.address], election });
  const seen: string[] = [];
  const answer = await client.withLeader(async ({ address }, { signal }) => {
    seen.push(address);
    return send(address, signal);
  });
  assert.equal(answer, 'done');
  assert.deepEqual(seen, [former.address, leader.address]);
});

test('withLeader rethrows a NOT_LEADER refusal of another election without a retry', async () => {
  const other = 'billing' as typeof election;
  const refusal = notLeaderStatus({ election: other, known: undefined, retryAfterMs: 100 });
  await using service = await startService((_call, callback) => {
    callback(refusal);
  });
  const own = claim(7, { electorAddress: undefined });
  const record = { ...own, leader: { ...own.leader, address: service.address } };
  await using node = await startNode({ answer: () => answerOf(record) });
  await using client = createClient({ ...patient, seeds: [node.address], election });
  await assert.rejects(
    client.withLeader(async ({ address }) => send(address), { idempotent: true }),
    (error: ServiceError) => error.code === status.FAILED_PRECONDITION,
  );
  assert.equal(client.stats().runs, 1);
});
