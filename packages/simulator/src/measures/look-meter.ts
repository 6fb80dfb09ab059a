/**
 * Counts the looks at the ports of linked members. Such a look follows only if the link counts as
 * silent, so it is needless as long as no member dies.
 */
import type { Effect, Input, LinkId } from '@herald/core';
import type { SimulatedMember, SimulationObserver } from '../observer.ts';
import type { Simulation } from '../simulation.ts';

/** The silence that a steady link is allowed. */
const steadyLimitMs = 4000;

export class LookMeter implements SimulationObserver {
  looks = 0;
  /** The gaps longer than `steadyLimitMs`. With that as a fixed limit, each would cause a look. */
  longGaps = 0;
  readonly #simulation: Simulation;
  readonly #heardAtMs = new Map<SimulatedMember, Map<LinkId, number>>();

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  stepped(member: SimulatedMember, input: Input, effects: readonly Effect[]): void {
    if (input.kind === 'frame') this.#recordFrame(member, input.link);
    for (const effect of effects) {
      if (effect.kind !== 'dial' || effect.how !== 'look') continue;
      if (member.engine.links().some(({ peer }) => peer.address === effect.address)) this.looks++;
    }
  }

  #recordFrame(member: SimulatedMember, link: LinkId): void {
    const { nowMs } = this.#simulation;
    const heardAtMs = this.#heardAtMs.get(member) ?? new Map<LinkId, number>();
    if (nowMs - (heardAtMs.get(link) ?? nowMs) > steadyLimitMs) this.longGaps++;
    this.#heardAtMs.set(member, heardAtMs.set(link, nowMs));
  }
}
