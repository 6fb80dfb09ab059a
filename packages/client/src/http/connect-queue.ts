/**
 * Keeps requests to a host name from piling up DNS lookups.
 *
 * Each new connection of `fetch` looks its host up. Node runs two lookups at a time and cannot cancel one, and the name
 * of a stopped container takes seconds to fail. So the successor's name would wait behind every call to the dead leader.
 *
 * While one request has no connection yet, the next waits here, where an abort can still remove it. It is sent as soon
 * as a connection is idle, or Node has a free thread for its lookup, which a lookup of `localhost` shows. The leader's
 * name cannot serve as that probe, because perhaps only a proxy can resolve it.
 */
import { promises as dns } from 'node:dns';
import timers from 'node:timers';
import { onAbort } from '../base/on-abort.ts';
import { IdleConnections } from './idle-connections.ts';

// Read once, so that fake timers in a program's tests do not stop the queue.
const { setImmediate } = timers;

/** A request is identified by its abort signal. */
interface Queue {
  /** The last request that was let through. It has no connection yet. */
  connecting: AbortSignal;
  readonly waiting: Map<AbortSignal, () => void>;
}

/** Each dispatcher has its own queues, because it has its own connections, and may resolve names in its own way. */
const queuesByDispatcher = new WeakMap<object, ConnectQueues>();

/** One queue for each origin to which a request is connecting. */
export class ConnectQueues {
  readonly idle: IdleConnections;
  readonly #queues = new Map<string, Queue>();

  private constructor(dispatcher: object) {
    this.idle = new IdleConnections(dispatcher);
  }

  static of(dispatcher: object): ConnectQueues {
    const queues = queuesByDispatcher.get(dispatcher) ?? new ConnectQueues(dispatcher);
    queuesByDispatcher.set(dispatcher, queues);
    return queues;
  }

  /** Resolves when the request may be sent, and rejects if it aborts first. `undefined` if it need not wait. */
  enter(origin: string, request: AbortSignal): Promise<void> | undefined {
    const queue = this.#queues.get(origin);
    if (queue === undefined) {
      this.#queues.set(origin, { connecting: request, waiting: new Map() });
      return undefined;
    }
    if (queue.waiting.size === 0) this.#probe(origin, queue.connecting);
    return new Promise((resolve, reject) => {
      queue.waiting.set(request, resolve);
      onAbort(request, () => {
        queue.waiting.delete(request);
        reject(request.reason as Error);
      });
    });
  }

  /** Called when a request has got a connection. */
  releaseAll(origin: string): void {
    for (const release of this.#queues.get(origin)?.waiting.values() ?? []) release();
    this.#queues.delete(origin);
  }

  /** Called when a response has ended. undici frees its connection in an immediate that runs after our first one. */
  releaseAllSoon(origin: string): void {
    setImmediate(() => setImmediate(() => this.releaseAll(origin)));
  }

  /** Lets one request through, if the queue still waits for `previous`. */
  releaseNext(origin: string, previous: AbortSignal): void {
    const queue = this.#queues.get(origin);
    if (queue?.connecting !== previous) return;
    const [first] = queue.waiting;
    if (first === undefined) {
      this.#queues.delete(origin);
      return;
    }
    const [request, release] = first;
    queue.waiting.delete(request);
    queue.connecting = request;
    release();
    if (queue.waiting.size > 0) this.#probe(origin, request);
  }

  #probe(origin: string, request: AbortSignal): void {
    // By the next immediate, the request has taken an idle connection or has started its lookup.
    setImmediate(() => {
      if (this.#queues.get(origin)?.connecting !== request) return;
      if (this.idle.mayExist(origin)) this.releaseNext(origin, request);
      else void waitForLookupThread().then(() => this.releaseNext(origin, request));
    });
  }
}

async function waitForLookupThread(): Promise<void> {
  try {
    await dns.lookup('localhost');
  } catch {
    // A lookup that fails has had a thread too.
  }
}
