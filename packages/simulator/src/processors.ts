/**
 * Processors that members share, with a CPU cost for everything that they do. Without this model, a
 * handshake would cost no more than a frame. A fleet that reacts to slowness with more handshakes
 * would then look healthy.
 */
import type { Effect, Input } from '@herald/core';
import type { SharedThread } from './host.ts';
import type { SimulatedMember, SimulationObserver } from './observer.ts';
import type { Simulation } from './simulation.ts';

/**
 * The CPU cost of each operation in milliseconds, for grpc-js on Node 26 with mutual TLS, at 25 operations a second.
 * The costs of a member state and of the program are estimates. Only the ratios matter.
 */
const prices = {
  /** A frame that is received, or a wake. */
  task: 0.25,
  send: 0.25,
  /** Each state of a member in a frame. */
  state: 0.02,
  /** A bare TCP connection. The cost of both ends is charged to the dialler. */
  connect: 1.5,
  /** Each end of a TLS connection with its gRPC stream. */
  handshake: 7,
  /** The other work of the program that hosts a member, for each second in which it runs. */
  program: 0.7,
} as const;

/**
 * A member whose tasks wait this long is as silent as a paused one, and may be mistaken for dead.
 */
const stoppedMs = 9000;

/** What the members have done since the last reading. */
export interface Work {
  /** The share of all processors that the work takes. */
  readonly load: number;
  /** Handshakes per member. */
  readonly handshakes: number;
  /** How many running members each member declared unreachable, on average. */
  readonly wrongDeaths: number;
}

export class Processors implements SimulationObserver {
  readonly #simulation: Simulation;
  readonly #members: ReadonlySet<number>;
  readonly #count: number;
  readonly #steppedAtMs = new Map<number, number>();
  #threads: SharedThread[] = [];
  /** How many times slower these processors are than the one on which the prices were measured. */
  #scale = 1;
  #sinceMs: number;
  #done = { pricedMs: 0, handshakes: 0, wrongDeaths: 0 };

  /**
   * Starts counting the work of `members`. They run on the shared processors only after `slowTo`.
   */
  constructor(simulation: Simulation, members: readonly number[], count: number) {
    this.#simulation = simulation;
    this.#members = new Set(members);
    this.#count = count;
    this.#sinceMs = simulation.nowMs;
    simulation.observers.push(this);
  }

  /**
   * Slows the processors down until the work since the last reading would use the share `load` of
   * their capacity.
   */
  slowTo(load: number): void {
    this.#scale *= load / this.read().load;
    const freeAtMs = this.#simulation.nowMs;
    const taskMs = prices.task * this.#scale;
    this.#threads = Array.from({ length: this.#count }, () => ({ taskMs, freeAtMs }));
    for (const index of this.#members) this.#simulation.host(index).share(this.#threadOf(index));
  }

  /** Gives each member a fast thread of its own again. */
  remove(): void {
    this.#threads = [];
    this.#simulation.crowd([...this.#members], undefined);
  }

  /** Pauses the members of the first processor. Their machine keeps accepting connections. */
  stall(forMs: number): void {
    for (const index of this.#members) {
      if (index % this.#count === 0) this.#simulation.pause(index, forMs);
    }
  }

  /** How long a task has to wait on the processor that is furthest behind. */
  get backlogMs(): number {
    return Math.max(0, ...this.#threads.map(({ freeAtMs }) => freeAtMs - this.#simulation.nowMs));
  }

  read(): Work {
    const { nowMs } = this.#simulation;
    const { handshakes, pricedMs, wrongDeaths } = this.#done;
    const load = (pricedMs * this.#scale) / ((nowMs - this.#sinceMs) * this.#count);
    const { size } = this.#members;
    this.#sinceMs = nowMs;
    this.#done = { pricedMs: 0, handshakes: 0, wrongDeaths: 0 };
    return { load, handshakes: handshakes / size, wrongDeaths: wrongDeaths / size };
  }

  stepped({ index }: SimulatedMember, input: Input, effects: readonly Effect[]): void {
    if (!this.#members.has(index)) return;
    const { nowMs } = this.#simulation;
    // A member steps at least once a second, unless its process is paused or dead.
    const ranMs = Math.min(1000, nowMs - (this.#steppedAtMs.get(index) ?? nowMs));
    this.#steppedAtMs.set(index, nowMs);
    let extraMs = (prices.program * ranMs) / 1000;
    if (input.kind === 'link-accepted') extraMs += prices.handshake;
    if (input.kind === 'frame' && input.frame.kind === 'members') {
      extraMs += input.frame.states.length * prices.state;
    }
    for (const effect of effects) extraMs += this.#priceOf(effect);
    this.#done.pricedMs += prices.task + extraMs;
    const thread = this.#threadOf(index);
    if (thread === undefined) return;
    // Only the extra cost is added here, because the host has already charged the basic cost of the
    // task.
    thread.freeAtMs = Math.max(thread.freeAtMs, nowMs) + extraMs * this.#scale;
    if (thread.freeAtMs - nowMs > stoppedMs) this.#simulation.host(index).disturb();
  }

  #priceOf(effect: Effect): number {
    if (effect.kind === 'send') return prices.send;
    if (effect.kind === 'member-changed' && effect.view?.reachability === 'unreachable') {
      const { address, generation } = effect.view.state.contact;
      const host = this.#simulation.hostAt(address);
      if (host?.alive === true && host.contact.generation === generation) this.#done.wrongDeaths++;
    }
    if (effect.kind !== 'dial') return 0;
    if (effect.how === 'look' || this.#simulation.hostAt(effect.address)?.alive !== true) {
      return prices.connect;
    }
    this.#done.handshakes++;
    return prices.handshake;
  }

  #threadOf(index: number): SharedThread | undefined {
    return this.#threads[index % this.#count];
  }
}
