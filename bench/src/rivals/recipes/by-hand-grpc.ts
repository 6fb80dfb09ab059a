/** As `by-hand.ts`, over gRPC. `node --conditions=grpc` gives the recipes this file in its place. */
import { EventEmitter, once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { Client, credentials, Server, status, type ServiceError } from '@grpc/grpc-js';
import { listen, pay } from './grpc.ts';
import { port, report, timeoutMs, type Answer, type Handler } from './recipe.ts';

const redial = { 'grpc.initial_reconnect_backoff_ms': 100, 'grpc.max_reconnect_backoff_ms': 1_000 };

export function serveWhile(leads: () => boolean, resign: () => unknown, handle: Handler) {
  const calls = new Set<Promise<void>>();
  const stop = new AbortController();
  const accepts = () => !stop.signal.aborted && leads();
  listen(new Server(), ({ request: url }, answer) => {
    if (!accepts()) {
      answer({ code: status.FAILED_PRECONDITION });
      return;
    }
    const call = handle({ url }, { end: (text) => answer(null, text) });
    calls.add(call);
    void call.finally(() => calls.delete(call));
  });
  process.once('SIGTERM', () => {
    stop.abort();
    const resigned = Promise.allSettled(calls).then(resign).catch(report);
    void Promise.race([resigned, delay(2_000)]).then(() => setTimeout(() => process.exit(), 1_000));
  });
  return accepts;
}

/** Keeps one stub for each replica, and repeats a call only if it was refused or never sent. */
export function follower() {
  const stubs = new Map<string, Client>();
  const open = (host: string) =>
    new Client(`${host}:${port}`, credentials.createInsecure(), redial);
  const changes = new EventEmitter().setMaxListeners(0);
  let leader: string | undefined;

  function follow(host: string | undefined): void {
    const former = leader;
    leader = host;
    if (host !== former) changes.emit('change');
  }

  async function send(path: string): Promise<Answer> {
    const deadline = new Date().getTime() + timeoutMs;
    for (
      let pauseMs = 100;
      new Date().getTime() < deadline;
      pauseMs = Math.min(2 * pauseMs, 1_000)
    ) {
      const tried = leader;
      const stub = tried && stubs.getOrInsertComputed(tried, open);
      const answer = stub && (await pay(stub, path, deadline).catch(throwIfSent));
      if (answer) return answer;
      const pause = { signal: AbortSignal.timeout(pauseMs) };
      if (tried === leader) await once(changes, 'change', pause).catch(() => undefined);
    }
    throw new Error('no leader in time');
  }

  return Promise.resolve({ follow, send });
}

function throwIfSent(error: unknown): undefined {
  const { code, details } = error as ServiceError;
  if (code !== status.FAILED_PRECONDITION && !details.includes('No connection established'))
    throw error;
}
