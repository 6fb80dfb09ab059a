/**
 * The network between processes, for injecting faults. Each process dials through its own port,
 * called its line (`dial-through.ts`). So the switchboard knows both ends of each connection, and
 * can set a condition per pair: a partition, a slow etcd, or a bad link for one process.
 *
 * It has one limitation: a dial to a dead process ends in a reset instead of a refusal.
 */
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { ProxiedConnection, type NetworkCondition } from './proxied-connection.ts';
import { portOf } from './listen.ts';

/** The host on which the switchboard listens, and the default host of the processes. */
const host = '127.0.0.1';
/** Enough for `host:port` and a newline. */
const firstLineBytesMax = 64;

/** The condition of the network between two processes. */
type NetworkRule = (dialer: string, dialed: string) => NetworkCondition;

const clear: NetworkRule = () => ({ kind: 'clear' });

interface SwitchedConnection {
  readonly dialer: string;
  readonly dialed: string;
  readonly connection: ProxiedConnection;
}

export class Switchboard implements AsyncDisposable {
  readonly #lines = new Map<string, Server>();
  readonly #owners = new Map<string, string>();
  readonly #calls = new Set<SwitchedConnection>();
  readonly #detours = new Map<number, number>();
  /** Every pair that was ever dialled, as `dialer > dialed`. */
  readonly dialed = new Set<string>();
  #rule: NetworkRule = clear;

  /**
   * The switchboard port through which the named process dials. A restarted process gets the same
   * port.
   */
  async line(name: string): Promise<number> {
    let line = this.#lines.get(name);
    if (line === undefined) {
      line = createServer((near) => {
        this.#answer(name, near);
      });
      line.listen(0, host);
      await once(line, 'listening');
      this.#lines.set(name, line);
    }
    return portOf(line);
  }

  /**
   * Registers the process that listens on a port.
   *
   * @param at Its IP address; default: 127.0.0.1.
   */
  assign(port: number, name: string, at = host): void {
    this.#owners.set(`${at}:${port}`, name);
  }

  /** Redirects future dials of `port` to `otherPort`, and cuts the existing connections. */
  detour(port: number, otherPort: number): void {
    this.#detours.set(port, otherPort);
    const dialed = this.#owners.get(`${host}:${port}`);
    for (const call of [...this.#calls])
      if (call.dialed === dialed) call.connection.set({ kind: 'cut' });
  }

  /** Takes effect at once, for existing and future connections. */
  set(rule: NetworkRule): void {
    this.#rule = rule;
    for (const { dialer, dialed, connection } of [...this.#calls]) {
      connection.set(rule(dialer, dialed));
    }
  }

  clear(): void {
    this.set(clear);
  }

  /**
   * Acts like a balancer that lost its state: existing connections go silent without notice, and
   * new ones are forwarded.
   */
  forgetFlows(): void {
    for (const { connection } of this.#calls) connection.set({ kind: 'black-hole' });
  }

  /** Silently drops all traffic between the two sides. */
  separate(isOnOtherSide: (name: string) => boolean): void {
    this.set((dialer, dialed) =>
      isOnOtherSide(dialer) === isOnOtherSide(dialed) ? { kind: 'clear' } : { kind: 'black-hole' },
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { connection } of [...this.#calls]) connection.destroy();
    const closed = [...this.#lines.values()].map(async (line) => {
      const gone = once(line, 'close');
      line.close();
      await gone;
    });
    await Promise.all(closed);
  }

  #answer(dialer: string, near: Socket): void {
    near.on('error', () => undefined);
    near.once('data', (bytes: Buffer) => {
      const end = bytes.subarray(0, firstLineBytesMax).indexOf('\n');
      if (end < 0) throw new Error(`${dialer} dialed without naming a target`);
      near.pause();
      near.unshift(bytes.subarray(end + 1));
      this.#connect(dialer, bytes.subarray(0, end).toString(), near);
    });
  }

  #connect(dialer: string, target: string, near: Socket): void {
    const dialed = this.#owners.get(target) ?? target;
    this.dialed.add(`${dialer} > ${dialed}`);
    const condition = this.#rule(dialer, dialed);
    if (condition.kind === 'cut') {
      near.resetAndDestroy();
      return;
    }
    const colon = target.lastIndexOf(':');
    const port = Number(target.slice(colon + 1));
    const far = connect({ host: target.slice(0, colon), port: this.#detours.get(port) ?? port });
    const connection = new ProxiedConnection(near, far, () => {
      this.#calls.delete(call);
    });
    const call: SwitchedConnection = { dialer, dialed, connection };
    this.#calls.add(call);
    connection.set(condition);
    near.resume();
  }
}
