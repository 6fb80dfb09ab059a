/**
 * A TCP proxy on loopback between two processes, which can be told to misbehave like a network. It
 * only chooses the target of a connection. `proxied-connection.ts` applies the faults.
 */
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { ProxiedConnection, type NetworkCondition } from './proxied-connection.ts';
import { portOf } from './listen.ts';

const host = '127.0.0.1';

export class TcpProxy implements AsyncDisposable {
  /** Where to connect instead of to the target, as `http://host:port`. */
  readonly endpoint: string;
  readonly #server: Server;
  readonly #target: { readonly host: string; readonly port: number };
  readonly #connections = new Set<ProxiedConnection>();
  readonly #openingMs: number;
  #condition: NetworkCondition = { kind: 'clear' };

  private constructor(server: Server, target: URL, openingMs: number) {
    const port = portOf(server);
    this.endpoint = `http://${host}:${port}`;
    this.#server = server;
    this.#openingMs = openingMs;
    this.#target = { host: target.hostname, port: Number(target.port) };
    server.on('connection', (near) => {
      this.#accept(near);
    });
  }

  /**
   * @param endpoint The target, as `http://host:port`.
   * @param openingMs How long each new connection waits before anything is forwarded.
   */
  static async start(endpoint: string, { openingMs = 0 } = {}): Promise<TcpProxy> {
    const server = createServer();
    server.listen(0, host);
    await once(server, 'listening');
    return new TcpProxy(server, new URL(endpoint), openingMs);
  }

  /** The number of open connections to the proxy. */
  get connections(): number {
    return this.#connections.size;
  }

  set(condition: NetworkCondition): void {
    this.#condition = condition;
    for (const connection of this.#connections) connection.set(condition);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = once(this.#server, 'close');
    this.#server.close();
    for (const connection of this.#connections) connection.destroy();
    await closed;
  }

  #accept(near: Socket): void {
    if (this.#condition.kind === 'cut') {
      near.resetAndDestroy();
      return;
    }
    const connection = new ProxiedConnection(near, connect(this.#target), () => {
      this.#connections.delete(connection);
    });
    this.#connections.add(connection);
    const open = (): void => {
      connection.set(this.#condition);
    };
    if (this.#openingMs === 0) {
      open();
      return;
    }
    connection.set({ kind: 'hold' });
    setTimeout(open, this.#openingMs);
  }
}
