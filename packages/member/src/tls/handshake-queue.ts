/**
 * Limits concurrent TLS handshakes. Without a limit, a cluster that starts all at once slows every handshake so much
 * that callers time out and redial, and no handshake succeeds. The newest connection is served first, because its
 * caller is most likely still waiting (adaptive LIFO: Maurer, "Fail at Scale", ACM Queue 2015).
 *
 * Rule P13.6: A process starts at most two handshakes per event loop iteration, so the rate drops while the loop is
 * busy. It never drops to zero, because members and operators cannot be distinguished from clients before the
 * handshake.
 */
import type { Socket } from 'node:net';

export interface HandshakeQueueOptions {
  /** The maximum number of concurrent handshakes. Each may block the event loop for some milliseconds. */
  readonly inProgressMax: number;
  readonly perIterationMax: number;
  /** The maximum number of waiting connections. Beyond it, the oldest is closed. */
  readonly waitingMax: number;
  /**
   * How long a handshake may count towards `inProgressMax`, in milliseconds. A shorter time reduces the delay that slow
   * peers cause for other connections. A longer time protects slow machines from overload.
   */
  readonly slotMs: number;
  /** How long a connection may wait for its handshake to begin, in milliseconds. */
  readonly timeoutMs: number;
}

/** Why a handshake never began, as human-readable text. */
export type GiveUpReason =
  'ended before TLS began' | 'was silent, or waited, too long' | 'crowded out';

const defaults: HandshakeQueueOptions = {
  inProgressMax: 8,
  perIterationMax: 2,
  waitingMax: 1024,
  slotMs: 250,
  timeoutMs: 10_000,
};

/**
 * The most bytes that a connection may send before its handshake begins. A TLS client sends a ClientHello of a few
 * hundred bytes and then waits, so a peer that exceeds this limit is not following TLS.
 */
const clientHelloBytesMax = 16_384;

interface WaitingConnection {
  begin(): void;
  giveUp(why: GiveUpReason): void;
}

export class HandshakeQueue {
  readonly #options: HandshakeQueueOptions;
  /** The waiting connections, oldest first (a `Set` keeps insertion order). */
  readonly #waiting = new Set<WaitingConnection>();
  readonly #inProgress = new Set<object>();
  #startedInIteration = 0;

  constructor(options: Partial<HandshakeQueueOptions> = {}) {
    this.#options = { ...defaults, ...options };
  }

  /** The number of connections that have sent their first bytes and wait for their handshake to start. */
  get waiting(): number {
    return this.#waiting.size;
  }

  get inProgress(): number {
    return this.#inProgress.size;
  }

  /**
   * Takes a new connection. The connection waits until its first bytes have arrived, and then for a
   * free handshake slot.
   *
   * @param begin Starts the handshake on the socket, which still has the bytes that were received.
   *   Calls `done` when the handshake has ended or failed.
   * @param onDropped Called instead if the handshake never begins. The socket is then destroyed.
   */
  enter(
    socket: Socket,
    begin: (done: () => void) => void,
    onDropped: (why: GiveUpReason) => void,
  ): void {
    const received: Buffer[] = [];
    let receivedBytes = 0;
    const stopWaiting = (): void => {
      clearTimeout(timer);
      this.#waiting.delete(waiting);
      socket.off('data', onData).off('end', onEnd).off('close', onEnd).pause();
    };
    const waiting: WaitingConnection = {
      begin: () => {
        stopWaiting();
        socket.unshift(Buffer.concat(received));
        begin(this.#takeSlot());
      },
      giveUp: (why) => {
        stopWaiting();
        socket.destroy();
        onDropped(why);
      },
    };
    const onEnd = (): void => {
      waiting.giveUp('ended before TLS began');
    };
    const onData = (data: Buffer): void => {
      received.push(data);
      receivedBytes += data.length;
      if (receivedBytes > clientHelloBytesMax) waiting.giveUp('crowded out');
      else if (received.length === 1) this.#enqueue(waiting);
    };
    const timer = setTimeout(() => {
      waiting.giveUp('was silent, or waited, too long');
    }, this.#options.timeoutMs).unref();
    // This listener ignores errors and is never removed. Code that uses the socket later notices a
    // broken connection when the socket closes.
    socket.on('error', () => undefined);
    socket.on('data', onData).on('end', onEnd).on('close', onEnd);
  }

  #enqueue(waiting: WaitingConnection): void {
    this.#waiting.add(waiting);
    this.#beginNext();
    if (this.#waiting.size <= this.#options.waitingMax) return;
    const [oldest] = this.#waiting;
    oldest?.giveUp('crowded out');
  }

  /** Counts a handshake as in progress until the returned function is called or `slotMs` has passed. */
  #takeSlot(): () => void {
    const slot = {};
    this.#inProgress.add(slot);
    const release = (): void => {
      clearTimeout(timer);
      if (this.#inProgress.delete(slot)) this.#beginNext();
    };
    const timer = setTimeout(release, this.#options.slotMs).unref();
    return release;
  }

  #beginNext(): void {
    const { inProgressMax, perIterationMax } = this.#options;
    while (this.#inProgress.size < inProgressMax && this.#startedInIteration < perIterationMax) {
      const newest = [...this.#waiting].at(-1);
      if (newest === undefined) return;
      if (this.#startedInIteration++ === 0) {
        setImmediate(() => {
          this.#startedInIteration = 0;
          this.#beginNext();
        });
      }
      newest.begin();
    }
  }
}
