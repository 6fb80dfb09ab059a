/**
 * Checks that a fleet costs no more as it grows older (P6). Work is counted as the records of members that a step looks
 * at, and memory as the records that a member keeps, so no clock is needed.
 */
import type { Effect, Input } from '@herald/core';
import type { SimulatedMember, SimulationObserver } from '../observer.ts';
import { BrokenPromise } from './broken-promise.ts';
import { nameOf } from './held-records-check.ts';

/**
 * One step may read the record of each live member, and of each member that the step's frames name,
 * this many times.
 */
const visitsPerMember = 8;

/**
 * Extra reads of member records that a step may make, to forget members or to choose some to dial.
 */
const visitsBeside = 100;

/** The costs per member over a period. */
export interface Costs {
  readonly visitsPerStep: number;
  readonly records: number;
  readonly framesPerSecond: number;
  /** Members named in frames, as full states or as short entries. */
  readonly namesPerSecond: number;
  readonly dialsPerSecond: number;
}

export class FlatCostsCheck implements SimulationObserver {
  steps = 0;
  visits = 0;
  dials = 0;
  frames = 0;
  names = 0;
  readonly #visitsBefore = new WeakMap<SimulatedMember, number>();
  /** How many live members each member knew after its last step. */
  readonly #liveBefore = new WeakMap<SimulatedMember, number>();

  /**
   * The second half of this check, which must be the last observer, while the check itself is the
   * first. The observers in between also read member records, and their reads must not be counted.
   */
  readonly after: SimulationObserver = {
    stepped: (member) => this.#visitsBefore.set(member, member.engine.memberVisits),
  };

  stepped(member: SimulatedMember, input: Input, effects: readonly Effect[]): void {
    const { memberCounts, memberVisits } = member.engine;
    const visits = memberVisits - (this.#visitsBefore.get(member) ?? memberVisits);
    const live = Math.max(memberCounts.live, this.#liveBefore.get(member) ?? 0);
    this.#liveBefore.set(member, memberCounts.live);
    this.steps++;
    this.visits += visits;
    let named = namedIn(input);
    for (const effect of effects) {
      if (effect.kind === 'dial') this.dials++;
      if (effect.kind === 'send') {
        this.frames++;
        this.names += namedIn(effect);
      }
      named += namedIn(effect);
    }
    const visitsMax = visitsBeside + visitsPerMember * (live + named);
    if (visits <= visitsMax) return;
    const about = `${visits} records in one step (${input.kind}), with ${live} live members`;
    throw new BrokenPromise('BOUND', `${nameOf(member)} looks at ${about}`);
  }
}

/** Throws if any cost has grown by more than `factor`. */
export function expectFlat(before: Costs, after: Costs, factor: number): void {
  for (const name of Object.keys(before) as (keyof Costs)[]) {
    const [was, is] = [before[name], after[name]];
    if (is <= factor * was) continue;
    throw new BrokenPromise('BOUND', `${name} grew from ${was.toFixed(2)} to ${is.toFixed(2)}`);
  }
}

function namedIn(event: Input | Effect): number {
  if (event.kind === 'member-changed') return 1;
  if ((event.kind !== 'frame' && event.kind !== 'send') || event.frame.kind !== 'members') return 0;
  const { liveness, states, wants } = event.frame;
  return states.length + liveness.length + wants.length;
}
