/**
 * Tells whether a dispatcher may have an idle connection to an origin. A request that is connecting does not rule that
 * out, because undici replaces a closed connection before it uses the open ones.
 */
import { EventEmitter } from 'node:events';
import { dropOldest } from '@herald/wire';
import { fieldsOf } from '../base/thrown.ts';

/** Enough for the leaders of all elections that a cluster can have. */
const originsMax = 1_024;

/** undici's agents and pools report a connection before they write. Mocks, interceptors and others may do so later. */
export function isUndiciDispatcher(dispatcher: object): boolean {
  // Their base class defines both `destroyed` and `dispatch`. A subclass may override the latter.
  let base: unknown = dispatcher;
  do base = Object.getPrototypeOf(base);
  while (base !== null && !Object.hasOwn(base as object, 'destroyed'));
  return fieldsOf(dispatcher)['dispatch'] === fieldsOf(base)['dispatch'];
}

export class IdleConnections {
  readonly #open = new Map<string, number>();
  readonly #busy = new Map<string, number>();
  /** Origins with connections that no event announced: they are older than this object, or the dispatcher wraps another. */
  readonly #uncounted = new Set<string>();

  constructor(dispatcher: object) {
    // Each `agent.compose()` is a new dispatcher, but its listeners would pile up on the one agent.
    if (!isUndiciDispatcher(dispatcher) || !(dispatcher instanceof EventEmitter)) return;
    const count = (change: number) => (url?: Partial<URL>) =>
      add(this.#open, url?.origin ?? '', change);
    dispatcher.on('connect', count(1)).on('disconnect', count(-1));
  }

  mayExist(origin: string): boolean {
    if (this.#uncounted.has(origin)) return true;
    return (this.#open.get(origin) ?? 0) > (this.#busy.get(origin) ?? 0);
  }

  /** Returns the function with which one request reports whether it occupies a connection. */
  track(origin: string): (isBusy: boolean) => void {
    let wasBusy = false;
    return (isBusy) => {
      if (isBusy && !this.#open.has(origin)) dropOldest(this.#uncounted.add(origin), originsMax);
      add(this.#busy, origin, Number(isBusy) - Number(wasBusy));
      wasBusy = isBusy;
    };
  }
}

function add(counts: Map<string, number>, origin: string, change: number): void {
  const count = (counts.get(origin) ?? 0) + change;
  if (count > 0) counts.set(origin, count);
  else counts.delete(origin);
}
