/**
 * Checks how members handle member states. A member never goes back to an older state of another
 * member (P2), even after forgetting that member. It never forwards a state that the owner did not
 * announce. It refutes every suspicion of itself.
 */
import {
  compareRecords,
  type Effect,
  type Frame,
  type Input,
  type LinkId,
  type MemberRecord,
  type MemberState,
  type MembersFrame,
  type NodeId,
} from '@herald/core';
import type { SimulatedMember, SimulationObserver } from '../observer.ts';
import type { Simulation } from '../simulation.ts';
import { BrokenPromise } from './broken-promise.ts';
import { nameOf } from './held-records-check.ts';

/**
 * A member must refute a suspicion within this time, which allows it to wait only for the next
 * batch of updates.
 */
const refutesWithinMs = 1000;

/**
 * A record that a member received about itself and that is newer than its own record, with the time
 * of arrival.
 */
interface Claim {
  readonly record: MemberRecord;
  readonly sinceMs: number;
}

export class MemberStatesCheck implements SimulationObserver {
  /** The hashes of all states that members ever announced; node ids are part of them. */
  readonly #announced = new Set<number>();
  /**
   * For each member, the last state of every other member that it was seen to hold during its
   * current generation.
   */
  readonly #held: Map<NodeId, MemberState>[] = [];
  readonly #claims = new Map<number, Claim>();
  readonly #simulation: Pick<Simulation, 'nowMs' | 'isLying'>;

  constructor(simulation: Pick<Simulation, 'nowMs' | 'isLying'>) {
    this.#simulation = simulation;
  }

  started(member: SimulatedMember): void {
    this.#held[member.index] = new Map();
    this.#claims.delete(member.index);
    const own = member.engine.member(member.contact.nodeId);
    if (own !== undefined) this.#announced.add(own.state.hash);
  }

  sent(member: SimulatedMember, frame: Frame): void {
    if (frame.kind !== 'members') return;
    for (const { state } of frame.states) {
      if (this.#announced.has(state.hash)) continue;
      if (state.contact.nodeId === member.contact.nodeId) this.#announced.add(state.hash);
      else if (!this.#simulation.isLying) {
        const about = `${state.contact.nodeId} at version ${state.version}, which it never announced`;
        throw new BrokenPromise('INVENTED', `${nameOf(member)} passes on ${about}`);
      }
    }
  }

  stepped(member: SimulatedMember, input: Input, _effects: readonly Effect[]): void {
    if (input.kind === 'wake') this.#checkRefuted(member);
    if (input.kind !== 'frame' || input.frame.kind !== 'members') return;
    const held = this.#held[member.index];
    for (const { state } of input.frame.states) {
      const { nodeId } = state.contact;
      const before = held?.get(nodeId);
      if (before === state) continue; // it already holds this state
      const now = member.engine.member(nodeId)?.state;
      if (now === undefined || now === before) continue;
      if (before !== undefined && isOlder(now, before)) {
        const about = `from ${versionOf(before)} back to ${versionOf(now)} of ${nodeId}`;
        throw new BrokenPromise('P2', `${nameOf(member)} went ${about}`);
      }
      held?.set(nodeId, now);
    }
    this.#recordClaim(member, input.link, input.frame);
  }

  #recordClaim(
    { contact, engine, index }: SimulatedMember,
    link: LinkId,
    { liveness, states }: MembersFrame,
  ): void {
    const own = engine.member(contact.nodeId);
    if (own === undefined || this.#claims.has(index)) return;
    const { state } = own;
    const claims: MemberRecord[] = states.filter(
      (one) => one.state.contact.nodeId === contact.nodeId,
    );
    for (const { idHash, incarnation, stateHash, suspected } of liveness) {
      // Among thousands of members, two states may have the same hash.
      const isAboutIt = idHash === state.idHash && stateHash === state.hash;
      if (isAboutIt) claims.push({ state, incarnation, suspected });
    }
    const record = claims.find((claim) => compareRecords(claim, own) > 0);
    // A member does not read the frames that were still queued when it closed their link.
    if (record === undefined || !engine.links().some(({ id }) => id === link)) return;
    this.#claims.set(index, { record, sinceMs: this.#simulation.nowMs });
  }

  /**
   * Checks that a member has refuted a suspicion in time. This runs when the member wakes, so that
   * even a member that was paused has had its chance.
   */
  #checkRefuted(member: SimulatedMember): void {
    const claim = this.#claims.get(member.index);
    if (claim === undefined || this.#simulation.nowMs < claim.sinceMs + refutesWithinMs) return;
    this.#claims.delete(member.index);
    const own = member.engine.member(member.contact.nodeId);
    if (own === undefined || compareRecords(own, claim.record) > 0) return;
    const { incarnation, suspected } = claim.record;
    const about = `${versionOf(claim.record.state)} at ${incarnation}${suspected ? ', suspected' : ''}`;
    throw new BrokenPromise('DISAGREE', `${nameOf(member)} has not refuted ${about}`);
  }
}

function isOlder(a: MemberState, b: MemberState): boolean {
  const beside = { incarnation: 0, suspected: false };
  return compareRecords({ state: a, ...beside }, { state: b, ...beside }) < 0;
}

function versionOf({ contact, version }: MemberState): string {
  return `${contact.generation}.${version}`;
}
