/**
 * Measures how a change of leader spreads: when each member applied it, and after how many hops.
 */
import { isNewer, isSameChange, type Effect, type Input, type Version } from '@herald/core';
import type { SimulatedMember, SimulationObserver } from '../observer.ts';
import { simulatedElection } from '../records.ts';

export class SpreadMeter implements SimulationObserver {
  /** When each live member applied the newest change or a renewal of it, in virtual time. */
  #appliedAtMs = new Map<number, number>();
  #hops: number[] = [];
  #version: Version | undefined;
  readonly #simulation: { readonly nowMs: number };
  readonly #alive = new Set<number>();

  constructor(simulation: { readonly nowMs: number }) {
    this.#simulation = simulation;
  }

  started(member: SimulatedMember): void {
    this.#alive.add(member.index);
  }

  ended(member: SimulatedMember): void {
    this.#alive.delete(member.index);
    this.#appliedAtMs.delete(member.index);
  }

  stepped(member: SimulatedMember, _input: Input, effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.kind !== 'applied' || !effect.isChange) continue;
      const { record } = effect.held.sealed;
      if (record.election !== simulatedElection) continue;
      this.#begin(record.version);
      if (this.#version === undefined || !isSameChange(record.version, this.#version)) continue;
      this.#appliedAtMs.set(member.index, this.#simulation.nowMs);
      this.#hops.push(effect.held.hops);
    }
  }

  /** When each live member applied the newest change, in virtual time. */
  get appliedAtMs(): ReadonlyMap<number, number> {
    return this.#appliedAtMs;
  }

  /** The hop count of each copy of the change that was new to its receiver, in ascending order. */
  get hops(): readonly number[] {
    return this.#hops.toSorted((a, b) => a - b);
  }

  /** Live members that do not hold the newest change. */
  get missing(): number {
    return this.#alive.size - this.#appliedAtMs.size;
  }

  #begin(version: Version): void {
    const known = this.#version;
    if (known !== undefined && (!isNewer(version, known) || isSameChange(version, known))) return;
    this.#version = version;
    this.#appliedAtMs = new Map();
    this.#hops = [];
  }
}
