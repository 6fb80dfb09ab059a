/**
 * Measures how fast the client answers from its cache, runs work at the leader, and asks a node.
 */
import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises';
import { createGrpcTransport } from '@herald/client';
import { parseAddress, parseElectionName } from '@herald/core';
import { labNames, readKeys } from '@herald/lab';
import type { Lab } from '@herald/lab';
import { monotonicNowMs } from '@herald/program/clock';
import { defineBenchmark } from './benchmark.ts';
import type { BenchContext } from './benchmark.ts';
import { measureFetch } from './fetch-cost.ts';
import { grouped, timeAt } from './figures.ts';

const warmUpMs = 500;
const measuredMs = 2_000;
/** Calls between two readings of the clock, because a reading costs as much as a cached call. */
const callsPerLook = 1_000;
/** Enough concurrent requests to keep one node busy without a growing queue. */
const questionsAtOnce = 64;

const uncachedPerSecond = 1_000;
const uncachedSeconds = 5;
/**
 * Warm-up calls until the JIT has compiled the code. Before that, calls are so slow that the
 * benchmark would measure a queue.
 */
const compilingCalls = 6_000;
/** An uncounted period at the fixed rate, in which the garbage of the warm-up is collected. */
const settlingSeconds = 2;
/**
 * The clients take turns, because overlapping calls of one client share a lookup, and here each
 * call must make its own.
 */
const clientCount = 32;

export const client = defineBenchmark({
  name: 'client',
  description: 'how fast the client is, with three nodes',
  options: {},
  run: (bench) =>
    bench.compare(
      { TLS: () => measure(bench, false), 'plain text': () => measure(bench, true) },
      {
        '`getLeader()` while a node is watched, a second': (side) => grouped(side.cachedPerSecond),
        'what `withLeader` adds to the work': (side) =>
          `${(1e6 / side.workPerSecond).toFixed(1)} µs`,
        'a POST with a bare `fetch`': ({ post }) => `${post.bareMs.toFixed(2)} ms`,
        '`client.fetch`, times a bare `fetch`': ({ post }) =>
          (post.leaderMs / post.bareMs).toFixed(2),
        '`client.fetch`, times a `fetch` with headers and signal': ({ post }) =>
          (post.leaderMs / post.byHandMs).toFixed(2),
        'requests (`cacheMs: 0`) that one node answers, a second': (side) =>
          grouped(side.answersPerSecond),
        '`getLeader({ … })` with `cacheMs: 0`, p99 at 1,000 a second': (side) =>
          timeAt(0.99, side.uncachedMs),
      },
    ),
});

async function measure(bench: BenchContext, insecure: boolean) {
  await using lab = await bench.startLab({ nodes: 3, electors: 1, insecure });
  await using one = lab.createClient();
  return {
    cachedPerSecond: await countCalls(() => one.getLeader(), { perLook: callsPerLook }),
    workPerSecond: await countCalls(() => one.withLeader(() => undefined), {
      perLook: callsPerLook,
    }),
    post: await measureFetch(bench.signal),
    answersPerSecond: await saturateNode(lab),
    uncachedMs: await measureUncached(lab, bench.signal),
  };
}

/**
 * Measures calls per second, with `atOnce` callers that each start a call when their last one ends.
 */
async function countCalls(
  makeCall: () => Promise<unknown>,
  { atOnce = 1, perLook = 1 },
): Promise<number> {
  const run = async (durationMs: number): Promise<number> => {
    const startMs = monotonicNowMs();
    let calls = 0;
    const callers = Array.from({ length: atOnce }, async () => {
      while (monotonicNowMs() - startMs < durationMs) {
        for (let call = 0; call < perLook; call++) await makeCall();
        calls += perLook;
        // Yields to the event loop, so that answers to the client's background requests can arrive.
        await nextTurn();
      }
    });
    await Promise.all(callers);
    return (calls * 1_000) / (monotonicNowMs() - startMs);
  };
  await run(warmUpMs);
  return run(measuredMs);
}

async function saturateNode({ nodes, keys }: Lab): Promise<number> {
  const endpoint = parseAddress(nodes.live[0]?.address ?? '');
  const request = { election: parseElectionName(labNames.election), minVersion: undefined };
  await using transport = createGrpcTransport(readKeys(keys, 'client') ?? { insecure: true });
  const { signal } = new AbortController();
  const ask = () => transport.lookup(endpoint, request, { signal });
  return await countCalls(ask, { atOnce: questionsAtOnce });
}

async function measureUncached(lab: Lab, signal: AbortSignal): Promise<readonly number[]> {
  const clients = Array.from({ length: clientCount }, () => lab.createClient({ cacheMs: 0 }));
  const call = async (index: number): Promise<void> => {
    await clients[index % clientCount]?.getLeader();
  };
  /**
   * Calls come at the fixed rate, whatever the answers do. Each latency is from the moment the call was due, so
   * that a stall counts for every call that it delayed, and so does a timer that is late.
   */
  const latencies = async (seconds: number): Promise<number[]> => {
    const startMs = monotonicNowMs();
    const calls: Promise<number>[] = [];
    for (let index = 0; index < uncachedPerSecond * seconds; index++) {
      const dueMs = startMs + (index * 1_000) / uncachedPerSecond;
      while (monotonicNowMs() < dueMs) await delay(1);
      signal.throwIfAborted();
      calls.push(call(index).then(() => monotonicNowMs() - dueMs));
    }
    return Promise.all(calls);
  };
  try {
    for (let index = 0; index < compilingCalls; index++) await call(index);
    await latencies(settlingSeconds);
    return await latencies(uncachedSeconds);
  } finally {
    await Promise.all(clients.map((each) => each[Symbol.asyncDispose]()));
  }
}
