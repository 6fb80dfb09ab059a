/**
 * Simulates etcd and the electors' campaigns, as far as members notice them. It decides who leads,
 * and which electors publish that. etcd itself never fails here, and is on the `home` side
 * (`network.ts`). An elector that is dead, paused or on another side sees nothing and cannot lead.
 */
import {
  formatVersion,
  parseNodeId,
  type ElectionName,
  type LeaderRecord,
  type SealedRecord,
  type Version,
} from '@herald/core';
import { home } from './network.ts';
import { simulatedElection, simulatedLeaseMs, simulatedRecord } from './records.ts';
import type { Simulation } from './simulation.ts';

/** A leader renews every third of its lease. */
const renewEveryMs = simulatedLeaseMs / 3;

/** A standby gives a new leader this long to publish its own record, as a real elector does. */
const vouchAfterMs = 150;

export class SimulatedEtcd {
  /**
   * Further elections that the same elector leads. Their records are issued in one batch with the
   * record of the main election.
   */
  shards: readonly ElectionName[] = [];
  readonly #simulation: Simulation;
  readonly #electors: readonly number[];
  /** Every signed record that was ever issued, by election, version and issuer. */
  readonly #sealed = new Map<string, SealedRecord>();
  /** When each version was issued. */
  readonly #issuedAtMs = new Map<string, number>();
  #epoch = 0;
  #renewal = 0;
  #leader: number | undefined;
  #renewedAtMs = -Infinity;
  #changedAtMs = 0;

  constructor(simulation: Simulation, electors: readonly number[]) {
    this.#simulation = simulation;
    this.#electors = electors;
  }

  /** The index of the elector that leads; undefined until the first election. */
  get leader(): number | undefined {
    return this.#leader;
  }

  /** The next live elector after the leader, or the leader itself if no other is alive. */
  get successor(): number {
    const live = this.#electors.filter((each) => this.#simulation.members[each]?.alive === true);
    return live.find((each) => each > (this.#leader ?? -1)) ?? live[0] ?? 0;
  }

  get version(): Version {
    const epoch = BigInt(this.#epoch);
    return { lineage: 0, epoch, sequence: epoch, renewal: this.#renewal };
  }

  /** When the present epoch began. */
  get changedAtMs(): number {
    return this.#changedAtMs;
  }

  /**
   * The signed record that was issued for the same election, version and issuer, if there was one.
   */
  sealedAs(record: LeaderRecord): SealedRecord | undefined {
    return this.#sealed.get(keyOf(record));
  }

  /** When the leader issued this version, in virtual time. */
  issuedAtMs({ election, version }: LeaderRecord): number | undefined {
    return this.#issuedAtMs.get(`${election} ${formatVersion(version)}`);
  }

  /** Elects a new leader, which publishes its record. Only `vouchers` publish it too. */
  change(leader: number, vouchers: readonly number[] = []): void {
    this.#leader = leader;
    this.#epoch++;
    this.#renewal = 0;
    this.#recordIssued();
    this.#changedAtMs = this.#simulation.nowMs;
    for (const elector of [leader, ...vouchers]) this.#publish(elector);
  }

  renew(leader: number): void {
    this.#renewal++;
    this.#recordIssued();
    this.#publish(leader);
  }

  /**
   * Lets the campaigns run by themselves: leaders renew, leases expire, the first standby wins, and
   * a standby that lacks the leader's record vouches for it.
   */
  runCampaigns(): void {
    const everyMs = renewEveryMs;
    const step = (): void => {
      this.#campaign();
      this.#simulation.at(this.#simulation.nowMs + everyMs, step);
    };
    step();
  }

  /** From now on this elector leads the election of another service, and renews it whenever it reaches etcd. */
  runService(election: ElectionName, elector: number, pace = { everyMs: renewEveryMs }): void {
    const issuer = `elector-${elector}`;
    const renew = (renewal: number): void => {
      this.#simulation.later(pace.everyMs, () => renew(renewal + 1));
      if (!this.#seesEtcd(elector)) return;
      const sealed = simulatedRecord(1, { election, issuer, renewal });
      this.#sealed.set(keyOf(sealed.record), sealed);
      this.#simulation.publish(elector, sealed);
    };
    renew(0);
  }

  #campaign(): void {
    const { nowMs } = this.#simulation;
    const able = this.#electors.filter((elector) => this.#seesEtcd(elector));
    const [next] = able;
    if (this.#leader !== undefined && able.includes(this.#leader)) this.renew(this.#leader);
    else if (next !== undefined && nowMs - this.#renewedAtMs >= simulatedLeaseMs) this.change(next);
    if (this.#epoch === 0 || nowMs - this.#changedAtMs < vouchAfterMs) return;
    for (const elector of able) {
      const held = this.#simulation.host(elector).engine.held(simulatedElection);
      if (held?.sealed.record.version.epoch !== this.version.epoch) this.#publish(elector);
    }
  }

  #recordIssued(): void {
    this.#renewedAtMs = this.#simulation.nowMs;
    this.#issuedAtMs.set(`${simulatedElection} ${formatVersion(this.version)}`, this.#renewedAtMs);
  }

  #seesEtcd(elector: number): boolean {
    const member = this.#simulation.members[elector];
    if (member?.alive !== true) return false;
    const paused = member.pausedUntilMs > this.#simulation.nowMs;
    return !paused && this.#simulation.network.sideOf(elector) === home;
  }

  #publish(elector: number): void {
    const ageMs = this.#simulation.nowMs - this.#renewedAtMs;
    const records = [simulatedElection, ...this.shards].map((each) => this.#seal(each, elector));
    this.#simulation.host(elector).publish(records, ageMs);
  }

  #seal(election: ElectionName, elector: number): SealedRecord {
    const issuer = parseNodeId(`elector-${elector}`);
    const key = keyOf({ election, version: this.version, issuer });
    const known = this.#sealed.get(key);
    if (known !== undefined) return known;
    const leader = `service-${this.#leader ?? 0}`;
    const sealed = simulatedRecord(this.#epoch, {
      election,
      issuer,
      leader,
      renewal: this.#renewal,
    });
    this.#sealed.set(key, sealed);
    return sealed;
  }
}

function keyOf({
  election,
  version,
  issuer,
}: Pick<LeaderRecord, 'election' | 'issuer' | 'version'>): string {
  return `${election} ${formatVersion(version)} by ${issuer}`;
}
