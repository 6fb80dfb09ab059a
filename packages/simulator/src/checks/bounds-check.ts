/**
 * Checks that a member's data stays within its limits. Links are checked whenever one comes up, and
 * tables only occasionally, because counting their entries is costly.
 */
import { defaultTuning, limits, type Effect, type EngineTuning, type Input } from '@herald/core';
import type { SimulatedMember, SimulationObserver } from '../observer.ts';
import { BrokenPromise } from './broken-promise.ts';
import { nameOf } from './held-records-check.ts';

/** The tables are checked once in this many steps. */
const stepsPerLook = 1000;

export class BoundsCheck implements SimulationObserver {
  readonly #tuning: EngineTuning;
  #steps = 0;

  constructor(tuning: Partial<EngineTuning> = {}) {
    this.#tuning = { ...defaultTuning, ...tuning };
  }

  stepped(member: SimulatedMember, _input: Input, effects: readonly Effect[]): void {
    if (effects.some(({ kind }) => kind === 'link-up')) this.#checkLinks(member);
    if (++this.#steps % stepsPerLook === 0) this.#checkTables(member);
  }

  #checkLinks(member: SimulatedMember): void {
    const { fanout, inboundLinks } = this.#tuning;
    const links = member.engine.links();
    const outbound = links.filter(({ direction }) => direction === 'outbound').length;
    const forElectors = member.contact.role === 'elector' ? limits.electorLinksMax : 0;
    const peers = new Set(links.map(({ peer }) => peer.nodeId));
    // The bound allows for the existing links, as many pending dials as the fan-out, and one
    // replacement link.
    this.#check(member, 'outbound links', outbound, 2 * fanout + 2 + forElectors);
    this.#check(member, 'inbound links', links.length - outbound, inboundLinks + forElectors);
    this.#check(member, 'links to one member beyond the first', links.length - peers.size, 0);
  }

  #checkTables(member: SimulatedMember): void {
    const { engine } = member;
    this.#check(member, 'elections', engine.elections().length, limits.electionsMax);
    const { live, unreachable, left } = engine.memberCounts;
    const members = live + unreachable + left;
    this.#check(member, 'members', members, limits.membersMax);
  }

  #check(member: SimulatedMember, what: string, count: number, max: number): void {
    if (count <= max) return;
    const message = `${nameOf(member)} has ${count} ${what}, at most ${max} are allowed`;
    throw new BrokenPromise('BOUND', message);
  }
}
