import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { InterceptingCall } from '@grpc/grpc-js';
import { eventually, listenOnLoopback, startEtcd } from '@herald/testbed';
import { openGrpcChannel } from './grpc-channel.ts';

for (const scheme of ['http', 'https']) {
  test(`closing a channel to an unresponsive server closes its socket and fails its calls (${scheme})`, async (t) => {
    const server = createServer();
    t.after(() => server.close());
    const port = await listenOnLoopback(server);
    const channel = openGrpcChannel(`${scheme}://127.0.0.1:${port}`, undefined, undefined);
    const failed = assert.rejects(channel.call('status', {}, 120_000), /Channel closed/);
    const [socket] = (await once(server, 'connection')) as [Socket];
    t.after(() => socket.destroy());
    socket.on('error', () => undefined).resume();
    channel.close();
    await failed;
    // Shorter than the connect timeout, which would also close the socket.
    await eventually('the end of the socket', () => socket.closed, { timeoutMs: 15_000 });
  });
}

test('a call that times out does not close the channel while another call is using it', async (t) => {
  const server = createServer((socket) => {
    t.after(() => socket.destroy());
  });
  t.after(() => server.close());
  const channel = openGrpcChannel(
    `http://127.0.0.1:${await listenOnLoopback(server)}`,
    undefined,
    undefined,
  );
  t.after(() => {
    channel.close();
  });
  // etcd3 would close the channel up to 2 s after the first timeout.
  const calls = [1, 3_000].map((timeoutMs) => channel.call('status', {}, timeoutMs));
  await Promise.all(calls.map((call) => assert.rejects(call, /DEADLINE_EXCEEDED/)));
});

// Cancelling too early can hang the process and exhaust its memory, so these tests check only when the stream is
// cancelled.
for (const how of ['closes its channel', 'aborts it']) {
  test(`a watch stream is cancelled only in a later event loop iteration when the caller ${how}`, async (t) => {
    await using etcd = await startEtcd();
    const channel = openGrpcChannel(etcd.endpoint, undefined, undefined);
    t.after(() => channel.close());
    const watching = new AbortController();
    const answers = channel.watch([{ key: Buffer.from('a') }], watching.signal);
    await answers[Symbol.asyncIterator]().next();
    const ended = assert.rejects(answers[Symbol.asyncIterator]().next());
    const { mock } = t.mock.method(InterceptingCall.prototype, 'cancelWithStatus');
    const inThisTurn = new Promise((resolve) => setImmediate(() => resolve(mock.callCount())));
    if (how === 'aborts it') watching.abort();
    else channel.close();
    assert.equal(await inThisTurn, 0);
    await ended;
    await eventually('the cancellation', () => mock.callCount() > 0);
  });
}

test('a watch yields no more responses after its channel is closed', async () => {
  await using etcd = await startEtcd();
  const channel = openGrpcChannel(etcd.endpoint, undefined, undefined);
  // etcd confirms each watch request, so many responses are in flight when the first arrives.
  const requests = Array.from({ length: 100 }, () => ({ key: Buffer.from('a') }));
  let count = 0;
  await assert.rejects(async () => {
    for await (const answer of channel.watch(requests, new AbortController().signal)) {
      assert.ok(answer.created);
      if (++count > 1) continue;
      await channel.call('status', {}, 120_000);
      channel.close();
    }
  }, /CANCELLED/);
  assert.equal(count, 1);
});
