/** A caller in a process of its own. It calls in one way only, so that no other way warms its code. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { createClient } from '@herald/client';
import { leaderChannel } from '@herald/client/grpc';
import { parseElectionName } from '@herald/core';
import { serveWorker } from '@herald/testbed';
import { channelOptions, dialledHeader, nodeService } from '@herald/wire';
import { Etcd3 } from 'etcd3';
import { cluster, election, host, payPath, same, tlsIn, type Target } from './setting.ts';

const timeoutMs = 30_000;
const post = { method: 'POST', body: '{"order":7}' };
const order = Buffer.from(post.body);

/** Rejects unless the call has succeeded, because a refusal costs less than an answer. */
type Call = () => Promise<unknown>;

/** The baselines follow the leader too, so that the watch is not counted as a cost of the calls. */
async function follow({ keys, seed }: Target) {
  const client = createClient({ seeds: [seed], election, keys: `${keys}/client`, timeoutMs });
  return { client, headers: await client.withLeader((_leader, { headers }) => headers) };
}

async function paid(sent: Promise<Response>): Promise<void> {
  const text = await (await sent).text();
  if (text !== 'paid') throw new Error(text);
}

function unary(stub: Client, path: string, request: Buffer, headers: object = {}): Call {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(headers)) metadata.set(name, String(value));
  return () =>
    new Promise((resolve, reject) => {
      const options = { deadline: new Date().getTime() + timeoutMs };
      stub.makeUnaryRequest(path, same, same, request, metadata, options, (error, answer) => {
        if (error === null) resolve(answer);
        else reject(error);
      });
    });
}

const ways = {
  clientFetch: async (target) => {
    const { client } = await follow(target);
    return () => paid(client.fetch('/orders', post));
  },
  verifiedFetch: async (target) => {
    const { client } = await follow(target);
    return () => paid(client.fetch('/orders', { ...post, verify: true }));
  },
  fetch: async (target) => {
    const headers = { ...(await follow(target)).headers, ...dialledHeader(target.address) };
    const url = `http://${target.address}/orders`;
    return () => paid(fetch(url, { ...post, headers, signal: new AbortController().signal }));
  },
  leaderStub: async (target) => {
    const channel = leaderChannel((await follow(target)).client);
    const stub = new Client(channel.target, credentials.createInsecure(), channel.options);
    return unary(stub, payPath, order);
  },
  stub: async (target) => {
    const stub = new Client(target.address, credentials.createInsecure());
    return unary(stub, payPath, order, (await follow(target)).headers);
  },
  cache: async (target) => {
    const { client } = await follow(target);
    return () => client.getLeader();
  },
  etcd3: async ({ address }) => {
    const etcd = new Etcd3({ hosts: address });
    const [key] = await etcd.getAll().prefix(`herald/${cluster}/${election}/`).keys();
    if (key === undefined) throw new Error('the leader has no key in etcd');
    return () => etcd.get(key).string();
  },
  grpc: ({ address, keys }) => {
    const { ca, cert, key } = tlsIn(`${keys}/client`);
    // Herald's certificates name no hosts.
    const own = credentials.createSsl(ca, key, cert, { checkServerIdentity: () => undefined });
    const { path, requestSerialize } = nodeService.getLeader;
    const request = { election: parseElectionName(election), minVersion: undefined };
    return unary(new Client(address, own, channelOptions.query), path, requestSerialize(request));
  },
  http:
    ({ address }) =>
    async () => {
      const sent = get(`http://${address}/v1/elections/${election}/leader`);
      const [response] = (await once(sent, 'response')) as [IncomingMessage];
      if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
      return buffer(response);
    },
  dns: ({ address }) => {
    const labels = [election, cluster, 'herald', ''].map(
      (label) => String.fromCharCode(label.length) + label,
    );
    // A header with one question, the name, the type A and the class IN.
    const query = Buffer.from(`\0\0\0\0\0\x01\0\0\0\0\0\0${labels.join('')}\0\x01\0\x01`);
    const waiting: ((answer: Buffer) => void)[] = [];
    const socket = createSocket('udp4', (answer) => waiting.shift()?.(answer));
    return async () => {
      socket.send(query, Number(address.split(':')[1]), host);
      const answer = await new Promise<Buffer>((resolve) => waiting.push(resolve));
      if (answer.readUInt16BE(6) === 0) throw new Error('a DNS answer without a record');
      return answer;
    };
  },
} satisfies Record<string, (target: Target) => Call | Promise<Call>>;

export type Way = keyof typeof ways;

let call: Call;

const functions = {
  prepare: async (way: Way, target: Target): Promise<void> => {
    call = await ways[way](target);
  },
  /** The bytes of one answer to a lookup. */
  sample: () => call() as Promise<Uint8Array>,
  call: async (count: number, callsAtOnce: number): Promise<void> => {
    let left = count;
    const callers = Array.from({ length: callsAtOnce }, async () => {
      while (left-- > 0) await call();
    });
    await Promise.all(callers);
  },
};

export type CallerWorker = typeof functions;

serveWorker(functions);
