/** What the samples leave to the reader. The storage is a file with one event in each line. */
import { readFileSync } from 'node:fs';
import { createElector, leaderGuard } from 'herald';

export interface FeedEvent {
  readonly id: number;
  /** The port of the replica that sent it. */
  readonly from: number;
}

const { storage, servicePort, ...options } = JSON.parse(process.argv[2] ?? '{}');
export const host = '127.0.0.1';
export const port: number = servicePort;

let stored: string[] = [];
const waiting: (() => void)[] = [];
setInterval(() => {
  stored = readFileSync(storage, 'utf8').split('\n').slice(0, -1);
  for (const wake of waiting.splice(0)) wake();
}, 20);

export async function* eventsAfter(after: number, signal: AbortSignal): AsyncGenerator<FeedEvent> {
  for (let next = after; !signal.aborted;) {
    if (next < stored.length) yield { id: Number(stored[next++]), from: port };
    else await new Promise<void>((wake) => waiting.push(wake));
  }
}

const elections = { feed: `${host}:${port}` };
export const elector = await createElector({ ...options, elections, insecure: true });
export const guard = leaderGuard(elector, 'feed');
