/** One address in front of changing targets, like HAProxy in TCP mode. It runs in this process. */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';

export interface TcpPlace {
  readonly host: string;
  readonly port: number;
}

export class TcpBalancer implements AsyncDisposable {
  /** Where callers reach it, as `host:port`. */
  readonly address: string;
  readonly #place: TcpPlace;
  readonly #targets: () => readonly TcpPlace[];
  readonly #server = createServer({ noDelay: true }, (near) => this.#forward(near));
  readonly #sockets = new Set<Socket>();
  #turn = 0;

  /** @param targets New connections go to these in turn. Open ones stay where they are. */
  constructor(place: TcpPlace, targets: () => readonly TcpPlace[]) {
    this.address = `${place.host}:${place.port}`;
    this.#place = place;
    this.#targets = targets;
  }

  async start(): Promise<void> {
    await once(this.#server.listen(this.#place), 'listening');
  }

  /** Closes all connections, and refuses new ones until the next `start`. */
  async stop(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await once(this.#server.close(), 'close');
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #forward(near: Socket): void {
    const targets = this.#targets();
    const target = targets[this.#turn++ % targets.length];
    if (target === undefined) {
      near.destroy();
      return;
    }
    const far = connect({ host: target.host, port: target.port, noDelay: true });
    this.#pipe(near, far);
    this.#pipe(far, near);
  }

  #pipe(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.on('error', () => to.destroy()).on('close', () => this.#sockets.delete(from));
    from.pipe(to);
  }
}
