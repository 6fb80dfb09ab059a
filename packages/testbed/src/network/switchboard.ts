/**
 * The network between processes that are shown faults. Each process dials through a line of its own
 * (`dial-through.ts`), so that the switchboard knows who calls whom, and decides for each pair what
 * becomes of what they send each other: a partition of the tier, a slow etcd, a bad line for one.
 *
 * What it cannot show: a dial of a process that is gone ends in a reset rather than a refusal.
 */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';
import { ProxiedConnection } from './proxied-connection.ts';
import type { NetworkCondition } from './proxied-connection.ts';

/** Where lines are, and whoever is dialled, unless it is said. */
const host = '127.0.0.1';
/** `host:port` and the end of the line. */
const firstLineBytesMax = 64;

/** What the line between two is like, whoever of them dialed. */
export type NetworkRule = (dialer: string, dialed: string) => NetworkCondition;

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
  /** Who ever dialed whom, as `dialer > dialed`. */
  readonly dialed = new Set<string>();
  #rule: NetworkRule = clear;

  /** The port that the process of that name dials through; a process that comes back has it again. */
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
    return (line.address() as AddressInfo).port;
  }

  /** Says who listens at a port. @param at Its IP address; default: 127.0.0.1. */
  assign(port: number, name: string, at = host): void {
    this.#owners.set(`${at}:${port}`, name);
  }

  /** Whoever dials that port reaches the other one from now on; connections of before are cut. */
  detour(port: number, otherPort: number): void {
    this.#detours.set(port, otherPort);
    const dialed = this.#owners.get(`${host}:${port}`);
    for (const call of [...this.#calls])
      if (call.dialed === dialed) call.connection.set({ kind: 'cut' });
  }

  /** Takes effect at once, for connections that stand and for those to come. */
  set(rule: NetworkRule): void {
    this.#rule = rule;
    for (const { dialer, dialed, connection } of [...this.#calls]) {
      connection.set(rule(dialer, dialed));
    }
  }

  clear(): void {
    this.set(clear);
  }

  /** As a balancer that lost its memory: connections that stand fall silent, neither end is told, and new ones are passed on. */
  forgetFlows(): void {
    for (const { connection } of this.#calls) connection.set({ kind: 'black-hole' });
  }

  /** Neither side hears of the other, nor learns that it does not. */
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
      if (end < 0) throw new Error(`${dialer} dialed without saying whom`);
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
