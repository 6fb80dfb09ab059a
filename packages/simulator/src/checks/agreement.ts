/**
 * Compares each member's view of every other member, called a belief, with the truth. The counts
 * are updated incrementally, so a step costs only as much as it changes. The comparison decides
 * when the membership has converged, and which healthy members were declared unreachable.
 *
 * A running member must be listed as reachable, in its current generation. A member that died or
 * left must not be listed as reachable. Every member is assumed to be right about itself.
 */
import {
  compareRecords,
  type Effect,
  type Input,
  type MemberView,
  type NodeId,
} from '@herald/core';
import type { SimulatedMember, SimulationObserver } from '../observer.ts';
import { BrokenPromise } from './broken-promise.ts';
import { nameOf } from './held-records-check.ts';

/**
 * For this long after a member's death, partition or long pause, other members may still have a
 * wrong view of it.
 */
const excusedMs = 30_000;

/**
 * One member's view of another (a belief) is packed into one number. The lowest two bits say
 * whether the other is reachable, unreachable or has left, and the next fourteen hold its
 * generation. 0 means unknown.
 */
const beliefs = { reachable: 1, unreachable: 2, left: 3 } as const;
const kinds = 4;
const generations = 2 ** 14;

/**
 * The most pairs of members that the final check compares. This covers all pairs of 2,000 members.
 */
const beliefsLookedAt = 4_100_000;

/** The conditions that can excuse a member's wrong view of another. */
interface Conditions {
  readonly nowMs: number;
  readonly network: { readonly isWhole: boolean };
}

/** One member, as it is and as others see it. */
interface ObservedMember {
  member: SimulatedMember;
  /**
   * The generation that the member announces now. It is higher than any generation that others
   * announced in its name, even through a garbled frame.
   */
  generation: number;
  /**
   * This member's view of each other member, by index. An entry has only two bytes, because the
   * fleet has N × N entries.
   */
  row: Uint16Array;
  /**
   * How many running members list this member as reachable: in any generation (`listed`), and in
   * its latest generation (`listedRight`).
   */
  listed: number;
  listedRight: number;
  /** When the last running member stopped listing this member as reachable. */
  unlistedAtMs: number;
  declaredAtMs: number;
  /** The newest record in which this member was declared unreachable for a good reason. */
  rightlyDeclared?: MemberView;
}

export class Agreement implements SimulationObserver {
  readonly #subjects: ObservedMember[] = [];
  readonly #indexOf = new Map<NodeId, number>();
  readonly #conditions: Conditions;
  #alive = 0;
  /**
   * `#right` counts the correct views that members have of running members. `#outdated` counts the
   * views that still list a member that is gone.
   */
  #right = 0;
  #outdated = 0;
  #falseSuspicions = 0;

  constructor(around: Conditions) {
    this.#conditions = around;
  }

  /** How many views that running members have of other members are wrong. */
  get wrong(): number {
    return this.#alive * (this.#alive - 1) - this.#right + this.#outdated;
  }

  /** How often a member was declared unreachable while nothing was wrong with it. */
  get falseSuspicions(): number {
    return this.#falseSuspicions;
  }

  /** How many running members list this member as reachable. */
  listing(member: number): number {
    return this.#subject(member).listed;
  }

  /** When the last running member stopped listing this member as reachable. */
  unlistedAtMs(member: number): number {
    return this.#subject(member).unlistedAtMs;
  }

  started(member: SimulatedMember): void {
    const { index, contact } = member;
    const { generation } = contact;
    this.#indexOf.set(contact.nodeId, index);
    const known = this.#subjects[index];
    if (known === undefined) {
      const none = { listed: 0, listedRight: 0, unlistedAtMs: 0, declaredAtMs: -Infinity };
      this.#subjects[index] = { member, generation, row: new Uint16Array(), ...none };
    } else {
      if (known.member.contact.nodeId !== contact.nodeId) this.#forgetName(known);
      known.member = member;
      this.#outdated -= known.listed;
      known.generation = generation;
      known.listedRight = this.#countRight(known);
      this.#right += known.listedRight;
    }
    this.#alive++;
  }

  formed(): void {
    const count = this.#subjects.length;
    for (const subject of this.#subjects) {
      subject.row = new Uint16Array(count).fill(beliefIn(subject.generation, 'reachable'));
      subject.listed = count - 1;
      subject.listedRight = count - 1;
    }
    this.#right = count * (count - 1);
  }

  ended(member: SimulatedMember): void {
    const subject = this.#subject(member.index);
    this.#alive--;
    this.#right -= subject.listedRight;
    this.#outdated += subject.listed;
    for (const index of subject.row.keys()) this.#believe(subject, index, 0);
  }

  stepped(member: SimulatedMember, _input: Input, effects: readonly Effect[]): void {
    const subject = this.#subject(member.index);
    if (member.engine.self.generation !== subject.generation) this.#outbid(subject);
    for (const effect of effects) {
      if (effect.kind === 'member-changed') this.#changed(member, effect.view, effect.previous);
    }
  }

  /**
   * Checks that each member's table matches the changes that the member reported. Call this only at
   * the end of a run, because it compares every pair of members, or a sample in large fleets.
   */
  checkAgainstTables(): void {
    const every = Math.ceil(this.#subjects.length ** 2 / beliefsLookedAt);
    for (const { member, row } of this.#subjects) {
      if (!member.alive || member.index % every !== 0) continue;
      for (const [nodeId, index] of this.#indexOf) {
        if (index === member.index) continue;
        const belief = beliefOf(member.engine.member(nodeId));
        if (belief === (row[index] ?? 0)) continue;
        const about = `${nodeId}: reported ${row[index] ?? 0}, holds ${belief}`;
        throw new BrokenPromise(
          'DISAGREE',
          `${nameOf(member)} did not report what it holds of ${about}`,
        );
      }
    }
  }

  /** Describes a few of the wrong views that members have of each other, for the error message. */
  examples(count: number): string[] {
    const found: string[] = [];
    for (const { member, row } of this.#subjects) {
      if (!member.alive) continue;
      for (const subject of this.#subjects) {
        if (found.length >= count) return found;
        if (subject.member === member) continue;
        const belief = row[subject.member.index] ?? 0;
        if (isRight(belief, subject)) continue;
        found.push(`${nameOf(member)} takes ${nameOf(subject.member)} for ${wordFor(belief)}`);
      }
    }
    return found;
  }

  /** Stops tracking how others see a member, because a new member takes over its index. */
  #forgetName({ member }: ObservedMember): void {
    this.#indexOf.delete(member.contact.nodeId);
    for (const observer of this.#subjects) this.#believe(observer, member.index, 0);
  }

  /** Records that a member claims a later generation without having died. */
  #outbid(subject: ObservedMember): void {
    this.#right -= subject.listedRight;
    subject.generation = subject.member.engine.self.generation;
    subject.listedRight = this.#countRight(subject);
    this.#right += subject.listedRight;
  }

  #countRight({ member, generation }: ObservedMember): number {
    let count = 0;
    for (const { member: observer, row } of this.#subjects) {
      if (observer !== member && isListed(row[member.index] ?? 0, generation)) count++;
    }
    return count;
  }

  #changed(
    member: SimulatedMember,
    view: MemberView | undefined,
    previous: MemberView | undefined,
  ): void {
    const nodeId = idOf(view ?? previous);
    if (nodeId === undefined || nodeId === member.contact.nodeId) return;
    const index = this.#indexOf.get(nodeId);
    if (index === undefined) return; // a garbled frame made it up
    this.#checkForward(member, view, previous);
    this.#believe(this.#subject(member.index), index, beliefOf(view));
    if (view?.reachability === 'unreachable' && view.state.status !== 'left')
      this.#recordDeclared(this.#subject(index), view);
  }

  #believe(observer: ObservedMember, index: number, belief: number): void {
    const { member } = observer;
    if (index >= observer.row.length) observer.row = widened(observer.row, this.#subjects.length);
    const before = observer.row[index] ?? 0;
    observer.row[index] = belief;
    const subject = this.#subject(index);
    if (subject.member === member) return;
    const listed = Number(isListed(belief)) - Number(isListed(before));
    const { generation } = subject;
    const right = Number(isListed(belief, generation)) - Number(isListed(before, generation));
    subject.listed += listed;
    if (listed < 0 && subject.listed === 0) subject.unlistedAtMs = this.#conditions.nowMs;
    subject.listedRight += right;
    if (subject.member.alive) this.#right += right;
    else this.#outdated += listed;
  }

  #checkForward(
    member: SimulatedMember,
    view: MemberView | undefined,
    previous: MemberView | undefined,
  ): void {
    if (view === undefined || previous === undefined) return;
    if (compareRecords(view, previous) >= 0) return;
    const about = `went back to an older state of ${view.state.contact.nodeId}`;
    throw new BrokenPromise('P2', `${nameOf(member)} ${about}`);
  }

  #recordDeclared(subject: ObservedMember, view: MemberView): void {
    const { member, rightlyDeclared } = subject;
    // A member that is far behind may act on a justified suspicion long after the others did.
    if (rightlyDeclared !== undefined && compareRecords(view, rightlyDeclared) <= 0) return;
    const { nowMs, network } = this.#conditions;
    const excused =
      !member.alive ||
      view.state.contact.generation !== subject.generation ||
      nowMs - member.disturbedAtMs < excusedMs ||
      !network.isWhole;
    if (excused) {
      subject.rightlyDeclared = view;
      return;
    }
    if (nowMs - subject.declaredAtMs >= excusedMs) this.#falseSuspicions++;
    subject.declaredAtMs = nowMs;
  }

  #subject(index: number): ObservedMember {
    const subject = this.#subjects[index];
    if (subject === undefined) throw new RangeError(`no member ${index}`);
    return subject;
  }
}

function idOf(view: MemberView | undefined): NodeId | undefined {
  return view?.state.contact.nodeId;
}

function beliefOf(view: MemberView | undefined): number {
  if (view === undefined) return 0;
  const { contact, status } = view.state;
  const kind = status === 'left' ? 'left' : view.reachability;
  return beliefIn(contact.generation, kind);
}

function beliefIn(generation: number, kind: keyof typeof beliefs): number {
  return (generation % generations) * kinds + beliefs[kind];
}

function widened(row: Uint16Array, length: number): Uint16Array {
  const wider = new Uint16Array(length);
  wider.set(row);
  return wider;
}

/**
 * Whether `belief`, one member's packed view of another, lists the other as reachable. If
 * `generation` is given, the view must also have that generation.
 */
function isListed(belief: number, generation?: number): boolean {
  if (generation !== undefined) return belief === beliefIn(generation, 'reachable');
  return belief % kinds === beliefs.reachable;
}

function isRight(belief: number, { member, generation }: ObservedMember): boolean {
  return member.alive ? isListed(belief, generation) : !isListed(belief);
}

function wordFor(belief: number): string {
  const kind = Object.entries(beliefs).find(([, bits]) => bits === belief % kinds);
  return kind === undefined ? 'unknown' : `${kind[0]} in life ${Math.floor(belief / kinds)}`;
}
