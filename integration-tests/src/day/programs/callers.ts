/** Long-lived clients that POST to the leader until SIGTERM. They never repeat a call themselves. */
import { setTimeout as pause } from 'node:timers/promises';
import { Client, credentials } from '@grpc/grpc-js';
import { createClient, HeraldClientError, NotLeaderError } from '@herald/client';
import { leaderChannel } from '@herald/client/grpc';
import { begin, callLimitMs, election } from './journal.ts';
import { blockTurns, orders, type Order } from './service.ts';

export interface CallersOptions {
  readonly seeds: readonly string[];
  readonly keys: string;
  readonly clients: readonly Habit[];
  /** From a published address to that of the same copy's gRPC server. */
  readonly grpcAddresses: Readonly<Record<string, string>>;
  readonly turnMs: number;
}

export interface Habit {
  readonly name: string;
  readonly way: 'fetch' | 'withLeader' | 'stub';
  /** How many calls are sent at once. Default: 1. */
  readonly burst?: number;
  /** The time between an answer and the next call. */
  readonly pauseMs: number;
  readonly workMs: number;
}

const attemptsShownMax = 8;

const { seeds, keys, clients, grpcAddresses, turnMs } = JSON.parse(
  process.argv[2]!,
) as CallersOptions;
const stopping = new AbortController();
process.once('SIGTERM', () => stopping.abort());

interface Caller {
  /** Resolves with the service's answer. */
  send(order: Order): Promise<string | undefined>;
  close(): Promise<void>;
}

const clientOptions = { seeds, election, keys, timeoutMs: callLimitMs };
const post = (order: Order) => ({ method: 'POST', body: JSON.stringify(order) });

async function answerIn(response: Response): Promise<string> {
  const text = await response.text();
  return response.ok ? text : `${response.status} ${text}`;
}

/** A pool of its own, so that a rare caller does not borrow the connections of a busy one. */
function newDispatcher(): never {
  new Headers(); // Node creates its dispatcher on first use.
  // On Node 26, the first key has only a wrapper.
  const [first, second] = [1, 2].map((key): unknown =>
    Reflect.get(globalThis, Symbol.for(`undici.globalDispatcher.${key}`)),
  );
  const shared = (second ?? first) as object;
  return new (shared.constructor as new () => never)();
}

/** Each way keeps the conditions of docs/HANDOVER.md. */
const ways = {
  fetch(): Caller {
    const client = createClient({ ...clientOptions, http: { dispatcher: newDispatcher() } });
    return {
      send: (order) => client.fetch('/orders', post(order)).then(answerIn),
      close: () => client.close(),
    };
  },
  withLeader(): Caller {
    const client = createClient(clientOptions);
    const dispatcher = newDispatcher();
    return {
      send: (order) =>
        client.withLeader(async ({ address }, { headers, signal }) => {
          const init = { ...post(order), headers, signal, dispatcher };
          const response = await fetch(`http://${address}/orders`, init);
          NotLeaderError.throwIfRefused(response);
          return answerIn(response);
        }),
      close: () => client.close(),
    };
  },
  stub(): Caller {
    const client = createClient({ ...clientOptions, addressMap: grpcAddresses });
    const { target, options } = leaderChannel(client);
    const ownPool = { ...options, 'grpc.use_local_subchannel_pool': 1 };
    const stub = new Client(target, credentials.createInsecure(), ownPool);
    const { path, requestSerialize, responseDeserialize } = orders.place;
    return {
      send: (order) =>
        new Promise((resolve, reject) => {
          const limit = { deadline: Date.now() + callLimitMs };
          stub.makeUnaryRequest(
            path,
            requestSerialize,
            responseDeserialize,
            order,
            limit,
            (error, id) => (error ? reject(error) : resolve(id)),
          );
        }),
      close: () => {
        stub.close();
        return client.close();
      },
    };
  },
};

async function keepCalling({ name, way, pauseMs, workMs, burst = 1 }: Habit): Promise<void> {
  const caller = ways[way]();
  let count = 0;
  const call = async (): Promise<void> => {
    const order: Order = { id: `${name}/${++count}`, workMs };
    const end = begin({ kind: 'call', id: order.id, by: name });
    try {
      const answer = await caller.send(order);
      end(answer === order.id ? undefined : `answered ${answer}`);
    } catch (error) {
      end(describeFailure(error));
    }
  };
  while (!stopping.signal.aborted) {
    await Promise.all(Array.from({ length: burst }, call));
    await pause(pauseMs);
  }
  await caller.close();
}

function describeFailure(error: unknown): string {
  if (!(error instanceof HeraldClientError)) return String(error);
  const attempts = error.attempts
    .slice(-attemptsShownMax)
    .map(
      ({ what, endpoint, outcome, durationMs }) =>
        `  ${what} ${endpoint}: ${outcome} after ${Math.round(durationMs)} ms`,
    );
  return [`${error.code}: ${error.message}`, ...new Set(attempts)].join('\n');
}

blockTurns(turnMs);
await Promise.all(clients.map(keepCalling));
