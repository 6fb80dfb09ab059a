/** Compares `client.fetch` with a bare `fetch`, against a loopback server that does nothing. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { createTestTier } from '@herald/client/testing';
import { pickSome, seededRandom } from '@herald/core';
import { monotonicNowMs } from '@herald/program/clock';
import { median } from './figures.ts';

const warmUpRounds = 1_500;
const measuredRounds = 1_500;

/**
 * The server runs in its own thread, so that its garbage is not collected during a measured call.
 */
const server = `
  const server = require('node:http').createServer((request, response) => {
    request.resume().on('end', () => response.end('done'));
  });
  server.listen(0, '127.0.0.1', () => {
    require('node:worker_threads').parentPort.postMessage(server.address().port);
  });`;

/** Median times of a POST, in milliseconds. */
export interface FetchTimes {
  readonly bareMs: number;
  /** A `fetch` with what every guarded call needs: Herald's headers and a signal. */
  readonly byHandMs: number;
  readonly leaderMs: number;
}

/** The variants take turns call by call, so that other load on the machine slows all alike. */
export async function measureFetch(signal: AbortSignal): Promise<FetchTimes> {
  const worker = new Worker(server, { eval: true });
  try {
    const [port] = (await once(worker, 'message', { signal })) as [number];
    const address = `127.0.0.1:${port}`;
    const tier = createTestTier({ election: 'payments' });
    tier.elect({ address });
    await using client = tier.createClient();
    const random = seededRandom(1);
    const init = { method: 'POST', body: '{"order":7}' };
    const url = `http://${address}/orders`;
    const headers = await client.withLeader((_leader, context) => context.headers);
    const way = (send: () => Promise<Response>) => ({ send, ms: [] as number[] });
    const bare = way(() => fetch(url, init));
    const byHand = way(() =>
      fetch(url, { ...init, headers, signal: new AbortController().signal }),
    );
    const leader = way(() => client.fetch('/orders', init));
    for (let round = -warmUpRounds; round < measuredRounds; round++) {
      signal.throwIfAborted();
      // The order is shuffled each time, so that no variant always follows the same other one.
      for (const { ms, send } of pickSome([bare, byHand, leader], 3, random)) {
        const startMs = monotonicNowMs();
        await (await send()).text();
        if (round >= 0) ms.push(monotonicNowMs() - startMs);
      }
    }
    return { bareMs: median(bare.ms), byHandMs: median(byHand.ms), leaderMs: median(leader.ms) };
  } finally {
    await worker.terminate();
  }
}
