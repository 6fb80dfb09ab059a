/** Long-lived clients that POST to the leader until SIGTERM. They never repeat a call themselves. */
import { setTimeout as pause } from 'node:timers/promises';
import { createClient, HeraldClientError } from '@herald/client';
import type { Order } from './copy.ts';
import { begin, callLimitMs, election } from './journal.ts';

export interface CallersOptions {
  readonly seeds: readonly string[];
  readonly keys: string;
  readonly clients: readonly Habit[];
}

export interface Habit {
  readonly name: string;
  /** The time between an answer and the next call. */
  readonly pauseMs: number;
  readonly workMs: number;
}

const attemptsShownMax = 8;

const { seeds, keys, clients } = JSON.parse(process.argv[2]!) as CallersOptions;
const stopping = new AbortController();
process.once('SIGTERM', () => stopping.abort());

async function keepCalling({ name, pauseMs, workMs }: Habit): Promise<void> {
  const client = createClient({ seeds, election, keys, timeoutMs: callLimitMs });
  for (let count = 1; !stopping.signal.aborted; count++) {
    const order: Order = { id: `${name}/${count}`, workMs };
    const end = begin({ kind: 'call', id: order.id, by: name });
    try {
      const response = await client.fetch('/orders', {
        method: 'POST',
        body: JSON.stringify(order),
      });
      const answer = await response.text();
      end(response.ok && answer === order.id ? undefined : `answered ${response.status} ${answer}`);
    } catch (error) {
      end(describeFailure(error));
    }
    await pause(pauseMs);
  }
  await client.close();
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

await Promise.all(clients.map(keepCalling));
