/**
 * HTTP servers on loopback that act as the leaders of an in-memory cluster. Tests use them to check
 * how `withLeader` classifies real errors.
 */
import { createServer, type RequestListener } from 'node:http';
import { listenOnLoopback, patienceMs, takeFreePorts } from '@herald/testbed';
import { createTestTier } from '../memory/index.ts';
import type { Work } from '../work/work.ts';

interface CountingServer extends Disposable {
  readonly address: string;
  readonly port: number;
  readonly requests: number;
}

export async function startServer(answer: RequestListener): Promise<CountingServer> {
  let requests = 0;
  const server = createServer((request, response) => {
    requests++;
    answer(request, response);
  });
  const port = await listenOnLoopback(server);
  return {
    address: `127.0.0.1:${String(port)}`,
    port,
    get requests() {
      return requests;
    },
    [Symbol.dispose]() {
      server.close().closeAllConnections();
    },
  };
}

/** A port that stays closed while this process runs. */
export async function closedPort(): Promise<number> {
  const [port = 0] = await takeFreePorts(1);
  return port;
}

export const atSuccessor = 'done at the successor';

/**
 * Runs `work` at a leader at `address`. The leader is replaced when that run ends, or earlier if
 * the work calls `replace`.
 *
 * @returns `atSuccessor` if the work was repeated, and otherwise the work's result or the call's
 *   error.
 */
export async function failOver(
  address: string,
  work: (...given: [...Parameters<Work<unknown>>, replace: () => void]) => unknown,
  idempotent = false,
): Promise<unknown> {
  const tier = createTestTier({ election: 'payments' });
  const replace = (): void => void tier.elect({ address: 'successor.test:80' });
  tier.elect({ address });
  await using client = tier.createClient({
    hooks: {
      onAttempt: ({ what, endpoint }) => {
        if (what === 'work' && endpoint === address) replace();
      },
    },
  });
  return await client
    .withLeader(
      (leader, context) =>
        leader.address === address ? work(leader, context, replace) : atSuccessor,
      { idempotent, timeoutMs: patienceMs },
    )
    .catch((error: unknown) => error);
}
