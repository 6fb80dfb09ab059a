/**
 * P5.10, a client always recovers, and P4.4, it soon stops naming a leader that has stepped down. Each limit counts
 * from the moment at which its condition began, and again from each change of the cluster.
 */
import { isSameChange, type Address } from '@herald/core';
import type { HeraldClientError } from '@herald/client';
import { BrokenPromise } from '../checks/broken-promise.ts';
import { simulatedLeaseMs } from '../records.ts';
import { describe, type Call, type Caller } from './caller.ts';
import { keepaliveMs } from './channel.ts';
import type { Cluster } from './cluster.ts';
import type { Member } from './member.ts';
import type { Network } from './network.ts';

const limits = {
  promptMs: 3_000,
  /** For a search among members that do not answer. */
  searchMs: keepaliveMs + 10_000,
  /** P13.1 allows a new connection each minute, and only every fourth goes to a seed. */
  perSeedMs: 4 * 65_000,
  steppedDownMs: 1_500,
};

/** After an answer of a watch that was this late, the client is more patient for a while (P4.4). */
const patience = { afterMs: 1_250, lastsMs: 30_000 };

/** The time from which calls must succeed, and why. */
interface Duty {
  readonly dueAtMs: number;
  readonly why: string;
}

export class RecoveryCheck {
  /** The longest time from the start of a duty until no call was waiting any more. */
  readonly figures = { promptMs: 0, steppedDownMs: 0 };
  readonly #cluster: Cluster;
  readonly #network: () => Network;
  readonly #prompt = new Map<Caller, Duty>();
  #wasAlone = false;
  #seedReturnedAtMs: number | undefined;
  #patientUntilMs = 0;
  #wasLiedTo = false;
  /** The last time at which P4.4 promised nothing. */
  #exposedAtMs = 0;

  constructor(cluster: Cluster, network: () => Network) {
    this.#cluster = cluster;
    this.#network = network;
    cluster.listeners.add(() => this.#onChange());
  }

  /** P4.4 allows more time if the member that the client asks is in trouble too. */
  onDial(address: Address): void {
    const members = this.#cluster.behind(address);
    if (members.length === 0 || members.some(({ isSound }) => !isSound))
      this.#exposedAtMs = this.#cluster.time.nowMs;
  }

  onUpdate(gapMs: number): void {
    if (gapMs > patience.afterMs)
      this.#patientUntilMs = this.#cluster.time.nowMs + patience.lastsMs;
  }

  /** The time by which calls must succeed if nothing changes any more, or `undefined` if no seed is sound. */
  get longDuty(): Duty | undefined {
    const cluster = this.#cluster;
    const { changedAtMs, seeds } = cluster;
    const leadsToSound = (members: readonly Member[]): boolean =>
      members.length > 0 && members.every(({ isSound }) => isSound);
    if (!seeds.some((seed) => leadsToSound(cluster.behind(seed)))) return undefined;
    const isMisled = cluster.members.some(({ misleads }) => misleads);
    const limitMs = limits.searchMs + (isMisled ? seeds.length * limits.perSeedMs : 0);
    return { dueAtMs: changedAtMs + limitMs, why: `a seed has been sound for ${limitMs} ms` };
  }

  /** @throws BrokenPromise */
  check(caller: Caller): void {
    const { nowMs } = this.#cluster.time;
    this.#checkNamed(caller);
    const prompt = this.#prompt.get(caller) ?? this.#promptDuty(caller);
    if (prompt !== undefined) this.#prompt.set(caller, prompt);
    for (const call of caller.pending) {
      if (call.isInDoubt) {
        this.#demand(caller, call, call.startedAtMs, 'went to a lost leader');
        continue;
      }
      if (prompt !== undefined && this.#canSucceed(caller, call)) {
        const waitedMs = nowMs - Math.max(call.startedAtMs, prompt.dueAtMs - limits.promptMs);
        this.figures.promptMs = Math.max(this.figures.promptMs, waitedMs);
      }
      if (nowMs - call.startedAtMs > limits.promptMs) this.#demand(caller, call, nowMs, 'waits');
    }
  }

  /** @throws BrokenPromise */
  checkFailure(caller: Caller, call: Call, error: HeraldClientError): void {
    this.#demand(caller, call, call.startedAtMs, `has failed with ${error.code}`);
  }

  #demand(caller: Caller, call: Call, atMs: number, what: string): void {
    if (!this.#canSucceed(caller, call)) return;
    for (const duty of [this.#prompt.get(caller), this.longDuty]) {
      if (duty === undefined || duty.dueAtMs >= atMs) continue;
      const about = `${describe(call)} at ${caller.election.name}`;
      throw new BrokenPromise('STUCK', `${about} ${what}, although ${duty.why}`);
    }
  }

  #canSucceed({ election: { leader } }: Caller, { verify }: Call): boolean {
    if (leader === undefined) return false;
    return !verify || (leader.isSound && this.#cluster.behind(leader.address).includes(leader));
  }

  #promptDuty({ election }: Caller): Duty | undefined {
    const newest = election.newest?.sealed.record.version;
    const knows = (member: Member): boolean => {
      const held = member.held(election)?.sealed.record.version;
      return (
        member.isSound && held !== undefined && newest !== undefined && isSameChange(held, newest)
      );
    };
    if (this.#seedReturnedAtMs !== undefined)
      return { dueAtMs: this.#seedReturnedAtMs + limits.promptMs, why: 'the only seed is back' };
    const watches = [...this.#network().watches].filter((each) => each.election === election);
    const watched = watches.find(({ member }) => knows(member))?.member;
    const dueAtMs = this.#cluster.time.nowMs + limits.promptMs;
    return watched && { dueAtMs, why: `the watched ${watched.id} knows the leader` };
  }

  #onChange(): void {
    const cluster = this.#cluster;
    const { seeds, time } = cluster;
    const atSeeds = seeds.flatMap((seed) => cluster.behind(seed));
    const others = cluster.running().flatMap(({ address }) => cluster.behind(address));
    const isBack =
      seeds.length === 1 && atSeeds.length > 0 && atSeeds.every(({ isSound }) => isSound);
    const isStuck = seeds.some((seed) => this.#network().isStuckAt(seed));
    this.#prompt.clear();
    this.#seedReturnedAtMs = this.#wasAlone && isBack && !isStuck ? time.nowMs : undefined;
    this.#wasAlone = [...atSeeds, ...others].every(({ trouble }) => trouble === 'silent');
    this.#wasLiedTo ||= cluster.running().some(({ trouble }) => trouble === 'replaying');
  }

  #checkNamed({ election, followed: { leader } }: Caller): void {
    const { setting, time } = this.#cluster;
    if (!this.#hasSoundSpare) this.#exposedAtMs = time.nowMs;
    if (leader?.status !== 'current') return;
    const { newest } = election;
    const what = `the client names epoch ${leader.epoch} of ${election.name}`;
    const renewedAtMs = election.lastOf(leader.version)?.atMs ?? 0;
    if (!this.#wasLiedTo && time.nowMs > renewedAtMs + simulatedLeaseMs + setting.roundTripMs)
      throw new BrokenPromise('P4', `${what} as current, although its record has expired`);
    if (newest === undefined || isSameChange(newest.sealed.record.version, leader.version)) return;
    const sinceMs = Math.max(election.changedAtMs, this.#exposedAtMs) + 2 * setting.roundTripMs;
    this.figures.steppedDownMs = Math.max(this.figures.steppedDownMs, time.nowMs - sinceMs);
    if (time.nowMs - sinceMs > limits.steppedDownMs)
      throw new BrokenPromise('P4', `${what} for over ${limits.steppedDownMs} ms after its end`);
  }

  /** The conditions of P4.4: at most one member is silent, none was slow of late, and a sound one is connected. */
  get #hasSoundSpare(): boolean {
    const { time } = this.#cluster;
    const { connected } = this.#network();
    const troubled = connected.filter(({ isSound }) => !isSound);
    return (
      time.nowMs > this.#patientUntilMs &&
      connected.length === 2 &&
      troubled.length < 2 &&
      troubled.every(({ trouble }) => trouble === 'silent')
    );
  }
}
