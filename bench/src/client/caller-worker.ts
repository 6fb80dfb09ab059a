/** A caller in a process of its own. It calls in one way only, so that no other way warms its code. */
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { serveWorker } from '@herald/testbed';
import { dialledHeader } from '@herald/wire';
import { election, payPath, same, type Target } from './setting.ts';
import { loadHeraldClient, loadHeraldGrpc } from '../packed.ts';

const { createClient } = await loadHeraldClient();
const { leaderChannel } = await loadHeraldGrpc();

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

function unary(stub: Client, headers: object = {}): Call {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(headers)) metadata.set(name, String(value));
  return () =>
    new Promise((resolve, reject) => {
      const options = { deadline: new Date().getTime() + timeoutMs };
      stub.makeUnaryRequest(payPath, same, same, order, metadata, options, (error, answer) => {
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
    return unary(stub);
  },
  stub: async (target) => {
    const stub = new Client(target.address, credentials.createInsecure());
    return unary(stub, (await follow(target)).headers);
  },
} satisfies Record<string, (target: Target) => Promise<Call>>;

export type Way = keyof typeof ways;

let call: Call;

const functions = {
  prepare: async (way: Way, target: Target): Promise<void> => {
    call = await ways[way](target);
  },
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
