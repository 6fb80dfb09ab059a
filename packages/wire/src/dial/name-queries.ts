/**
 * The queries that this process has sent to the system's resolver.
 *
 * Node runs two at a time, on half of its four threads, and cannot cancel one. So callers share the look-up that is in
 * progress for a name. A caller that finds it late asks once more, in case a packet was lost.
 */
import { promises as dns } from 'node:dns';
import { setTimeout as delay } from 'node:timers/promises';
import { dropOldest } from '@herald/base';
import type { Addresses } from './ip-addresses.ts';

interface LookUp {
  readonly startedAtMs: number;
  readonly answer: Promise<Addresses>;
  /** Resolves when the look-up has taken `nameServerTimeoutMs`. */
  readonly late: Promise<void>;
  /** Sends a query to the system. The first query to end settles `answer`. */
  readonly ask: () => void;
}

const lookUpsInProgress = new Map<string, LookUp>();
/** The names whose last look-up was answered in time. */
const promptHosts = new Set<string>();
const promptHostsMax = 1_024;
/** Node runs this many queries at a time, unless its thread pool was enlarged. */
const queriesMax = 2;
let queryCount = 0;
/**
 * How long a name server may take before the last known addresses are used instead. This must be
 * well below the one second that callers wait.
 */
const nameServerTimeoutMs = 300;
/** A look-up that takes this long outlasts a health check, and a client's question to a node. */
export const slowLookUpMs = 1_000;
const slowListeners = new Set<(host: string) => void>();

export function lateLookUpOf(host: string): string | undefined {
  const tookMs = performance.now() - (lookUpsInProgress.get(host)?.startedAtMs ?? Infinity);
  if (tookMs < nameServerTimeoutMs) return undefined;
  return `the name server has not answered for ${host} in ${(tookMs / 1_000).toFixed(1)} s`;
}

/** Calls `listener` for each look-up that takes `slowLookUpMs`, until `signal` aborts. */
export function onSlowLookUp(listener: (host: string) => void, signal: AbortSignal): void {
  if (signal.aborted) return;
  slowListeners.add(listener);
  signal.addEventListener('abort', () => slowListeners.delete(listener), { once: true });
}

/** Joins the look-up that is in progress for `host`, or starts one. */
export function lookUpOf(host: string): LookUp {
  const shared = lookUpsInProgress.get(host);
  if (shared === undefined) return startLookUp(host);
  if (seemsLost(host, shared)) shared.ask();
  return shared;
}

/**
 * The system waits 5 s before it repeats a lost packet, which outlasts a lease. But it takes as long
 * for each look-up if its first name server is down, and a second query would then only occupy the
 * last thread. So only a name that was answered in time the last time is asked for twice.
 */
function seemsLost(host: string, { startedAtMs }: LookUp): boolean {
  const isLate = performance.now() - startedAtMs >= nameServerTimeoutMs;
  return isLate && queryCount < queriesMax && promptHosts.has(host);
}

function startLookUp(host: string): LookUp {
  const slow = setTimeout(() => {
    // If this process stood still, the answer may be waiting to be read.
    setImmediate(() => {
      if (lookUpsInProgress.get(host) !== started) return;
      for (const listener of slowListeners) listener(host);
    });
  }, slowLookUpMs).unref();
  const { promise: answer, resolve, reject } = Promise.withResolvers<Addresses>();
  const ask = (): void => void timedQuery(host).then(resolve, reject);
  const started: LookUp = {
    startedAtMs: performance.now(),
    answer: answer.finally(() => {
      clearTimeout(slow);
      lookUpsInProgress.delete(host);
    }),
    late: delay(nameServerTimeoutMs, undefined, { ref: false }),
    ask,
  };
  lookUpsInProgress.set(host, started);
  ask();
  return started;
}

async function timedQuery(host: string): Promise<Addresses> {
  const [startedAtMs, lookUp] = [performance.now(), lookUpsInProgress.get(host)];
  queryCount++;
  try {
    // Read from the module at each call, as grpc-js does, because a program's tests may replace it.
    return (await dns.lookup(host, { all: true })).map(({ address }) => address);
  } finally {
    queryCount--;
    // A query that another has overtaken was the lost one, and says nothing about the name server.
    if (lookUpsInProgress.get(host) === lookUp) {
      promptHosts.delete(host);
      if (performance.now() - startedAtMs < nameServerTimeoutMs) promptHosts.add(host);
      dropOldest(promptHosts, promptHostsMax);
    }
  }
}
