/** As `by-hand.ts`, over gRPC. `node --conditions=grpc` gives the recipes this file in its place. */
import { setTimeout as delay } from 'node:timers/promises';
import {
  Client,
  connectivityState,
  credentials,
  Server,
  status,
  type ServiceError,
} from '@grpc/grpc-js';
import { listen, pay, serverOptions } from './grpc.ts';
import { port, report, timeoutMs, type Answer, type Handler } from './recipe.ts';

const redial = { 'grpc.initial_reconnect_backoff_ms': 100, 'grpc.max_reconnect_backoff_ms': 1_000 };

export function serveWhile(leads: () => boolean, resign: () => unknown, handle: Handler) {
  const calls = new Set<Promise<void>>();
  const stop = new AbortController();
  const accepts = () => !stop.signal.aborted && leads();
  listen(new Server(serverOptions), ({ request: url }, answer) => {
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

/**
 * Keeps one stub for each replica, and repeats a call only if it was refused or never sent. Waiting calls share one
 * promise, and skip a channel that is down, because thousands of failing attempts a second would use up the caller's
 * core.
 */
export function follower() {
  const stubs = new Map<string, Client>();
  const open = (host: string) =>
    new Client(`${host}:${port}`, credentials.createInsecure(), redial);
  let change = Promise.withResolvers();
  let leader: string | undefined;

  function follow(host: string | undefined): void {
    if (host === leader) return;
    leader = host;
    change.resolve(host);
    change = Promise.withResolvers();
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
      const isDown =
        stub &&
        stub.getChannel().getConnectivityState(true) === connectivityState.TRANSIENT_FAILURE;
      const answer = stub && !isDown && (await pay(stub, path, deadline).catch(throwIfSent));
      if (answer) return answer;
      if (tried === leader) await Promise.race([change.promise, delay(pauseMs)]);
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
