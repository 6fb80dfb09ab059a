/**
 * Tells whether a dispatcher may have an idle connection to an origin. A request that is connecting does not rule that
 * out, because undici replaces a closed connection before it uses the open ones.
 */
import type { EventEmitter } from 'node:events';

export class IdleConnections {
  readonly #open = new Map<string, number>();
  readonly #busy = new Map<string, number>();
  #reportsConnections = false;
  #hasSent = false;

  constructor(dispatcher: object) {
    const count = (change: number) => (url?: Partial<URL>) => {
      if (url?.origin === undefined) return;
      this.#reportsConnections = true;
      add(this.#open, url.origin, change);
    };
    const events: Partial<Pick<EventEmitter, 'on'>> = dispatcher;
    events.on?.('connect', count(1));
    events.on?.('disconnect', count(-1));
  }

  /** A dispatcher that wraps another reports no connections, so it may have one as soon as it has sent a request. */
  mayExist(origin: string): boolean {
    if (!this.#reportsConnections) return this.#hasSent;
    return (this.#open.get(origin) ?? 0) > (this.#busy.get(origin) ?? 0);
  }

  /** Returns the function with which one request reports whether it occupies a connection. */
  track(origin: string): (isBusy: boolean) => void {
    let wasBusy = false;
    return (isBusy) => {
      this.#hasSent ||= isBusy;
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
