/**
 * Calls `herald-leader` 20 times a second, each time over a new connection, and prints a line for each call. It repeats
 * none. It runs in a pod as the text of `node --eval`, so it imports nothing but Node.
 */
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';

/** A line that it prints. */
export interface Call {
  /** Calls are numbered from 0 in the order in which they began. */
  readonly number: number;
  readonly tookMs: number;
  /** The HTTP status, or why there is none. */
  readonly outcome: number | string;
  /** The name or address of the pod that answered. */
  readonly by?: string;
}

const intervalMs = 50;
/** Less than the 20 s for which HAProxy holds a call: a caller that is kept from the leader for so long has failed. */
const deadlineMs = 10_000;

// The name is resolved once, because the cluster's DNS may itself be on the machine that is lost.
const { address: host } = await lookup('herald-leader');

async function ask(): Promise<Pick<Call, 'outcome' | 'by'>> {
  const signal = AbortSignal.timeout(deadlineMs);
  const sent = request({ host, port: 8080, method: 'POST', agent: false, signal }).end('100');
  // Once the answer has begun, its stream reports the same error.
  sent.on('error', () => undefined);
  const [answer] = (await once(sent, 'response')) as [IncomingMessage];
  return { outcome: answer.statusCode ?? 0, by: await text(answer) };
}

async function call(number: number): Promise<void> {
  const beganMs = performance.now();
  const result = await ask().catch((error: unknown) => ({ outcome: String(error) }));
  const line: Call = { number, tookMs: Math.round(performance.now() - beganMs), ...result };
  console.log(JSON.stringify(line));
}

let begun = 0;
setInterval(() => void call(begun++), intervalMs);
