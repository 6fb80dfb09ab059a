/**
 * Observes whether a request of Node's `fetch` has reached a connection. No error can show that: an abort looks the same
 * while the leader's machine is still being dialled as after the request has left. A dispatcher, however, has to notify
 * the request's handler before it writes, and the handler of an aborted request refuses then.
 *
 * It also hides redirects from `fetch` while a stream is uploaded. `fetch` keeps all of a body in memory unless
 * `redirect` is `error` (Fetch Standard, "HTTP-network-or-cache fetch"), and in that mode it would drop a redirect.
 */

/** What Node's `fetch` takes as its `dispatcher`, such as an `Agent` of undici. */
export interface FetchDispatcher {
  dispatch(options: never, handler: never): boolean;
}

export const redirectStatuses: ReadonlySet<unknown> = new Set([301, 302, 303, 307, 308]);
/** Multiple Choices, which `fetch` returns as it is. */
const inertStatus = 300;

/** What a handler gets before the first write, to abort the request with. */
type Exchange = ((reason: unknown) => void) | { abort(reason: unknown): void };

type Handler = Partial<Record<string, (...args: unknown[]) => unknown>>;

/**
 * The two generations of undici's handlers: the method that is called before the first write, the one that gets the
 * status and at which position, and the key under which all copies of undici share the default dispatcher.
 */
const generations = [
  {
    beforeWrite: 'onConnect',
    onHead: 'onHeaders',
    statusAt: 0,
    key: Symbol.for('undici.globalDispatcher.1'),
  },
  {
    beforeWrite: 'onRequestStart',
    onHead: 'onResponseStart',
    statusAt: 1,
    key: Symbol.for('undici.globalDispatcher.2'),
  },
] as const;

const shared = globalThis as Partial<Record<symbol, FetchDispatcher>>;

export class DispatchWatch {
  /** `unknown`: nothing was dispatched here, because the arguments are invalid or `fetch` is not Node's own. */
  progress: 'unknown' | 'connecting' | 'sent' = 'unknown';
  /** To be passed to `fetch`. */
  readonly init: { readonly dispatcher?: FetchDispatcher; readonly redirect: 'error' | 'manual' };
  #hiddenStatus: number | undefined;
  /** Weak, because the caller's signal holds this watch, and must not hold the response. */
  #exchange: WeakRef<Exchange> | undefined;

  /** Node makes its default dispatcher on the first use of a class of `fetch`, so the request must have its `Headers`. */
  constructor(given: FetchDispatcher | undefined, isStreamed: boolean) {
    const fallback = given ?? shared[generations[0].key] ?? shared[generations[1].key];
    const dispatch = (options: never, handler: Handler): boolean => {
      const known = generations.filter(({ beforeWrite }) => handler[beforeWrite] !== undefined);
      // `fetch` dispatches a second time only after a 421, so the first request did not run.
      this.progress = known.length === 0 ? 'sent' : 'connecting';
      for (const { beforeWrite, onHead, statusAt } of known) {
        intercept(handler, beforeWrite, ([exchange]) => {
          this.progress = 'sent';
          if (isStreamed && exchange) this.#exchange = new WeakRef(exchange as Exchange);
        });
        if (!isStreamed) continue;
        intercept(handler, onHead, (args) => {
          if (!redirectStatuses.has(args[statusAt])) return;
          this.#hiddenStatus = Number(args[statusAt]);
          args[statusAt] = inertStatus;
        });
      }
      const target = given ?? (known[0] && shared[known[0].key]) ?? fallback;
      return target?.dispatch(options, handler as never) ?? false;
    };
    // `fetch` passes bodies in another form to undici's `MockAgent`.
    const { isMockActive } = (fallback ?? {}) as { isMockActive?: boolean };
    const dispatcher = { dispatch, isMockActive } as FetchDispatcher;
    // The default is out of reach in the sandbox of Jest.
    this.init =
      fallback === undefined
        ? { redirect: 'manual' }
        : { dispatcher, redirect: isStreamed ? 'error' : 'manual' };
  }

  /** Ends the response to a stream. If `redirect` is `error`, Node 20 and 22 forget the signal at a garbage collection. */
  abort(reason: unknown): void {
    const exchange = this.#exchange?.deref();
    if (typeof exchange === 'function') exchange(reason);
    else exchange?.abort(reason);
  }

  /** The response with the status that the server sent. */
  reveal(response: Response): Response {
    const status = this.#hiddenStatus;
    if (status === undefined) return response;
    const { body, headers, statusText, url } = response;
    const revealed = new Response(body, { headers, status, statusText });
    // undici cancels the body of a response that is collected, so the original is held.
    return Object.defineProperties(revealed, {
      url: { value: url },
      [original]: { value: response },
    });
  }
}

const original = Symbol('original');

/** Calls `before` ahead of a method, with arguments that it may change. */
function intercept(handler: Handler, name: string, before: (args: unknown[]) => void): void {
  const method = handler[name];
  handler[name] = (...args) => {
    before(args);
    return method?.apply(handler, args);
  };
}
