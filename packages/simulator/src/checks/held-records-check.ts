/**
 * Checks a member's leader records after every step. Versions only go forward (P2), every held
 * record has exactly the bytes that an elector signed, and no record's age is understated (P4),
 * even after pauses and stalls.
 */
import {
  ageMs,
  defaultTuning,
  isNewer,
  type Effect,
  type HeldRecord,
  type Input,
  type Version,
} from '@herald/core';
import type { SimulatedMember, SimulationObserver } from '../observer.ts';
import { simulatedElection } from '../records.ts';
import type { SimulatedEtcd } from '../simulated-etcd.ts';
import { BrokenPromise } from './broken-promise.ts';

/** Clocks are read in whole milliseconds. */
const ageToleranceMs = 20;

/**
 * Two clocks drift apart unnoticed until a prompt frame on their link reveals it. While a member is
 * paused no frame is prompt, and its links survive a pause of this length.
 */
const unnoticedMs = defaultTuning.silenceMs;

interface Clocks {
  readonly nowMs: number;
  /** The most by which the rate of a member's clock differs from 1. */
  readonly clockSkew: number;
}

export class HeldRecordsCheck implements SimulationObserver {
  /** The newest version that each member has held in its current generation. */
  readonly #newest: (Version | undefined)[] = [];
  readonly #simulation: Clocks;
  readonly #etcd: SimulatedEtcd;

  constructor(simulation: Clocks, etcd: SimulatedEtcd) {
    this.#simulation = simulation;
    this.#etcd = etcd;
  }

  started(member: SimulatedMember): void {
    this.#newest[member.index] = undefined;
  }

  stepped(member: SimulatedMember, input: Input, effects: readonly Effect[]): void {
    const { index, engine } = member;
    const held = engine.held(simulatedElection);
    const version = held?.sealed.record.version;
    const before = this.#newest[index];
    if (version !== before) {
      if (version === undefined || !isNewer(version, before)) {
        throw new BrokenPromise('P2', `${nameOf(member)} went back on ${input.kind}`);
      }
      this.#newest[index] = version;
    }
    for (const effect of effects) {
      if (effect.kind !== 'applied') continue;
      this.#checkOrigin(member, effect.held);
      this.#checkAge(member, effect.held);
    }
  }

  #checkOrigin(member: SimulatedMember, held: HeldRecord): void {
    const { sealed } = held;
    const original = this.#etcd.sealedAs(sealed.record);
    if (original === sealed) return;
    const parts = ['bytes', 'signature'] as const;
    if (original && parts.every((part) => sameBytes(original[part], sealed[part]))) return;
    const { election, issuer } = sealed.record;
    const about = `a record of "${election}" that ${issuer} never sealed`;
    throw new BrokenPromise('INVENTED', `${nameOf(member)} holds ${about}`);
  }

  #checkAge(member: SimulatedMember, held: HeldRecord): void {
    const issuedAtMs = this.#etcd.issuedAtMs(held.sealed.record);
    if (issuedAtMs === undefined) return;
    const trueMs = this.#simulation.nowMs - issuedAtMs;
    const statedMs = ageMs(held, held.appliedAtMs);
    const drift = this.#simulation.clockSkew * (trueMs + 2 * unnoticedMs * held.hops);
    if (trueMs - statedMs <= ageToleranceMs + drift) return;
    const about = `a record that is ${Math.round(trueMs)} ms old for one that is ${Math.round(statedMs)} ms old`;
    throw new BrokenPromise('P4', `${nameOf(member)} takes ${about}`);
  }
}

export function nameOf({ contact }: SimulatedMember): string {
  return `${contact.nodeId} (generation ${contact.generation})`;
}

function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.byteLength === b.byteLength && a.every((byte, index) => byte === b[index]);
}
