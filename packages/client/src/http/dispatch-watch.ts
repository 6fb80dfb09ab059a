/**
 * Observes whether a request of Node's `fetch` has reached a connection. No error can show that: an abort looks the same
 * while the leader's machine is still being dialled as after the request has left. A dispatcher, however, has to notify
 * the request's handler before it writes, and the handler of an aborted request refuses then.
 */

/** What Node's `fetch` takes as its `dispatcher`, such as an `Agent` of undici. */
export interface FetchDispatcher {
  dispatch(options: never, handler: never): boolean;
}

type Handler = Partial<Record<string, (...args: unknown[]) => unknown>>;

/**
 * The two generations of undici's handlers: the method that is called before the first write, and the key under which
 * all copies of undici share the default dispatcher.
 */
const generations = [
  { beforeWrite: 'onConnect', key: Symbol.for('undici.globalDispatcher.1') },
  { beforeWrite: 'onRequestStart', key: Symbol.for('undici.globalDispatcher.2') },
] as const;

const shared = globalThis as Partial<Record<symbol, FetchDispatcher>>;

export class DispatchWatch {
  /** `unknown`: nothing was dispatched here, because the arguments are invalid or `fetch` is not Node's own. */
  progress: 'unknown' | 'connecting' | 'sent' = 'unknown';
  /** To be passed to `fetch`; `undefined` where the default is out of reach, as in the sandbox of Jest. */
  readonly dispatcher: FetchDispatcher | undefined;

  constructor(given: FetchDispatcher | undefined) {
    const fallback = given ?? shared[generations[0].key] ?? shared[generations[1].key];
    const dispatch = (options: never, handler: Handler): boolean => {
      const known = generations.filter(({ beforeWrite }) => handler[beforeWrite] !== undefined);
      // `fetch` dispatches a second time only after a 421, so the first request did not run.
      this.progress = known.length === 0 ? 'sent' : 'connecting';
      for (const { beforeWrite } of known) {
        const notify = handler[beforeWrite];
        handler[beforeWrite] = (...args) => {
          this.progress = 'sent';
          return notify?.apply(handler, args);
        };
      }
      const target = given ?? (known[0] && shared[known[0].key]) ?? fallback;
      return target?.dispatch(options, handler as never) ?? false;
    };
    // `fetch` passes bodies in another form to undici's `MockAgent`.
    const { isMockActive } = (fallback ?? {}) as { isMockActive?: boolean };
    this.dispatcher = fallback && ({ dispatch, isMockActive } as FetchDispatcher);
  }
}
