/** One connection through a proxy. The network condition decides what happens to its bytes and to its end. */
import type { Socket } from 'node:net';

export type NetworkCondition =
  | { readonly kind: 'clear' }
  /** Drops everything, even the end of the connection. A connection that lost data is reset afterwards. */
  | { readonly kind: 'black-hole' }
  /** Forwards nothing, but loses nothing. It all arrives late, as after a route flap. */
  | { readonly kind: 'hold' }
  /** Resets existing and new connections. */
  | { readonly kind: 'cut' }
  | {
      readonly kind: 'delay';
      readonly delayMs: number;
      readonly jitterMs?: number;
      /** The share of the data that is lost in each direction, from 0 to 1. It is resent in order, as in TCP. */
      readonly lossShare?: number;
    };

/** The minimum time, beyond the round trip, after which Linux resends an unacknowledged segment. */
const resendMsMin = 200;

/** Both halves of one connection through a proxy. */
export class ProxiedConnection {
  readonly #near: Socket;
  readonly #far: Socket;
  readonly #lanes: readonly Lane[];
  readonly #onEnd: () => void;
  #condition: NetworkCondition = { kind: 'clear' };
  #hasLost = false;

  constructor(near: Socket, far: Socket, onEnd: () => void) {
    this.#near = near;
    this.#far = far;
    this.#onEnd = onEnd;
    this.#lanes = [this.#lane(near, far), this.#lane(far, near)];
  }

  set(condition: NetworkCondition): void {
    this.#condition = condition;
    // A stream that has lost data cannot continue.
    if (condition.kind === 'cut' || (condition.kind !== 'black-hole' && this.#hasLost)) {
      this.destroy();
      return;
    }
    for (const lane of this.#lanes) lane.changed();
  }

  destroy(): void {
    for (const socket of [this.#near, this.#far]) {
      // libuv refuses to reset a socket that is shutting down. Node then never closes it, and spins at its exit.
      if (socket.writableEnded) socket.destroy();
      else if (!socket.destroyed) socket.resetAndDestroy();
    }
    for (const lane of this.#lanes) lane.stop();
    this.#onEnd();
  }

  #lane(from: Socket, to: Socket): Lane {
    from.setNoDelay(true);
    return new Lane(from, to, {
      condition: () => this.#condition,
      lost: () => {
        this.#hasLost = true;
      },
      ended: () => {
        this.destroy();
      },
    });
  }
}

interface LaneOwner {
  readonly condition: () => NetworkCondition;
  readonly lost: () => void;
  readonly ended: () => void;
}

/** `undefined` stands for the end of the stream. */
interface Parcel {
  readonly chunk: Buffer | undefined;
  readonly arrivedMs: number;
  /**
   * Random numbers that are drawn once for each parcel of data. `jitter` (-1 to 1) varies its
   * delay, and `luck` (0 to 1) decides whether it is lost.
   */
  readonly jitter: number;
  readonly luck: number;
}

/** One direction of one connection. All data goes through its queue, so that the order is kept. */
class Lane {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #owner: LaneOwner;
  #parcels: Parcel[] = [];
  #timer: NodeJS.Timeout | undefined;

  constructor(from: Socket, to: Socket, owner: LaneOwner) {
    this.#from = from;
    this.#to = to;
    this.#owner = owner;
    from.on('data', (chunk: Buffer) => {
      this.#take(chunk);
    });
    // A graceful close and an error both end the stream for the other side.
    from.on('error', () => undefined);
    from.on('close', () => {
      this.#take(undefined);
    });
    to.on('drain', () => from.resume());
  }

  /** Re-examines the queue after the condition has changed. */
  changed(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#forward();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#parcels = [];
  }

  #take(chunk: Buffer | undefined): void {
    if (this.#owner.condition().kind === 'black-hole') {
      this.#owner.lost();
      return;
    }
    const [jitter, luck] = [2 * Math.random() - 1, Math.random()];
    this.#parcels.push({ chunk, arrivedMs: performance.now(), jitter, luck });
    if (this.#timer === undefined) this.#forward();
  }

  #forward(): void {
    const condition = this.#owner.condition();
    if (condition.kind === 'hold') return;
    if (condition.kind === 'black-hole') {
      if (this.#parcels.length > 0) this.#owner.lost();
      this.#parcels = [];
      return;
    }
    for (let [next] = this.#parcels; next !== undefined; [next] = this.#parcels) {
      const waitMs = next.arrivedMs + lateMs(next, condition) - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => {
          this.#timer = undefined;
          this.#forward();
        }, waitMs);
        return;
      }
      this.#parcels.shift();
      if (next.chunk === undefined) {
        this.#owner.ended();
        return;
      }
      if (!this.#to.write(next.chunk)) this.#from.pause();
    }
  }
}

/** The time that a parcel of data takes to arrive. */
function lateMs({ jitter, luck }: Parcel, condition: NetworkCondition): number {
  if (condition.kind !== 'delay') return 0;
  const { delayMs, jitterMs = 0, lossShare = 0 } = condition;
  const resendMs = luck < lossShare ? resendMsMin + 2 * delayMs : 0;
  return delayMs + jitter * jitterMs + resendMs;
}
