/**
 * The callers of the recipes, on the libraries' own clients. Each returns `pay(order, signal)`, which resolves with the
 * receipt, and leaves its connections in `stack`. A caller with a socket sends one order at a time.
 */
import assert from 'node:assert/strict';
import { on, once } from 'node:events';
import { credentials, makeGenericClientConstructor } from '@grpc/grpc-js';
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { createTRPCClient, httpBatchStreamLink } from '@trpc/client';
import { connect } from 'amqplib';
import { Queue, QueueEvents } from 'bullmq';
import { leaderChannel } from 'herald/client/grpc';
import { io } from 'socket.io-client';
import { WebSocket } from 'ws';
import { PaymentsService } from './generated.js';

export { createClient } from 'herald/client';

/** What `pay` resolves with if its recipe allows that a caller does not learn the outcome. */
export const unknown = Symbol('may have run');

export async function bullmq({ env, stack }) {
  const options = { connection: { url: env.REDIS_URL } };
  const [queue, events] = [new Queue('payments', options), new QueueEvents('payments', options)];
  stack.defer(() => Promise.all([queue.close(), events.close()]));
  await events.waitUntilReady();
  return async (order) => (await queue.add('pay', order)).waitUntilFinished(events);
}

export async function amqplib({ env, stack, untilPaid }) {
  const connection = stack.adopt(await connect(env.AMQP_URL), (each) => each.close());
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue('payments', { arguments: { 'x-queue-type': 'quorum' } });
  return async (order) => {
    channel.sendToQueue('payments', Buffer.from(JSON.stringify(order)));
    await channel.waitForConfirms();
    await untilPaid(order.id);
    return `paid ${order.id}`;
  };
}

export function http({ client }) {
  const headers = { 'content-type': 'application/json' };
  return async (order, signal) => {
    const body = JSON.stringify(order);
    return (await client.fetch('/payments', { method: 'POST', headers, body, signal })).text();
  };
}

export function grpc({ client, stack }) {
  const { target, options } = leaderChannel(client);
  const Stub = makeGenericClientConstructor(PaymentsService, 'Payments');
  const stub = new Stub(target, credentials.createInsecure(), options);
  stack.defer(() => stub.close());
  return (order, signal) =>
    new Promise((resolve, reject) => {
      const call = stub.pay(order, (error, got) => (error ? reject(error) : resolve(got.text)));
      signal?.addEventListener('abort', () => call.cancel());
    });
}

/** A `fetch` for a library that wants a whole URL. */
const atLeader = (client) => (url, options) => {
  const { pathname, search } = new URL(url);
  return client.fetch(pathname + search, options);
};

export function trpc({ client }) {
  const link = httpBatchStreamLink({ url: 'http://leader/trpc', fetch: atLeader(client) });
  const stub = createTRPCClient({ links: [link] });
  return (order, signal) => stub.pay.mutate(order, { signal });
}

async function mcp({ client, stack }, options, prepare) {
  const stub = new Client({ name: 'caller', version: '1.0.0' }, options);
  const fetch = atLeader(client);
  await stub.connect(new StreamableHTTPClientTransport(new URL('http://leader/mcp'), { fetch }));
  stack.defer(() => stub.close());
  await prepare?.(stub);
  return async (order, signal) => {
    signal?.addEventListener('abort', () => void stub.close());
    return (await stub.callTool({ name: 'pay', arguments: order })).content[0].text;
  };
}

/** The protocol of 2025 answers each call with an event stream. */
export const mcpOf2025 = (scene) => mcp(scene, { versionNegotiation: { mode: 'legacy' } });

export const mcpWithSubscription = (scene) =>
  mcp(scene, { versionNegotiation: { mode: { pin: '2026-07-28' } } }, (stub) =>
    stub.listen({ toolsListChanged: true }),
  );

export function webSocket({ client, eventually, stack }) {
  let socket, messages, closed;
  async function open() {
    socket = new WebSocket(`ws://${(await client.getLeader()).address}/payments`);
    messages = on(socket, 'message', { close: ['close'] });
    closed = new Promise((resolve) => socket.on('close', resolve).on('error', () => undefined));
    return once(socket, 'open');
  }
  stack.defer(() => socket?.terminate());
  return async (order, signal) => {
    signal?.addEventListener('abort', () => socket?.terminate());
    for (;;) {
      if (socket?.readyState !== WebSocket.OPEN)
        await eventually('a leader accepts the socket', (note) => open().catch(note));
      socket.send(JSON.stringify(order));
      const { done, value } = await messages.next();
      if (!done && String(value[0]) !== 'refused') return String(value[0]);
      assert.equal(await closed, 1012);
    }
  };
}

export function socketIo({ client, eventually, stack }) {
  let socket;
  async function open() {
    const options = { transports: ['websocket'], reconnection: false, forceNew: true };
    socket = io(`http://${(await client.getLeader()).address}`, options);
    return new Promise((resolve, reject) => {
      socket.on('connect', () => resolve(true)).on('connect_error', reject);
    });
  }
  stack.defer(() => void socket?.close());
  return async (order, signal) => {
    signal?.addEventListener('abort', () => socket?.close());
    if (!socket?.connected)
      await eventually('a leader accepts the socket', (note) => open().catch(note));
    const answer = await socket.emitWithAck('pay', order).catch(() => undefined);
    return answer === undefined ? unknown : answer.text;
  };
}
