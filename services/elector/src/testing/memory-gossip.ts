/** A gossip tier of one, in memory: it keeps the newest record, as every member does. */
import {
  formatVersion,
  isBehind,
  isNewer,
  isSameChange,
  parseAddress,
  parseClusterName,
  parseNodeId,
} from '@herald/core';
import type {
  Address,
  ElectionName,
  HeldRecord,
  LeaderRecord,
  NodeId,
  Role,
  Version,
} from '@herald/core';
import { Acceptance } from '@herald/member';
import type { LeaseClock, MemberObserver } from '@herald/member';
import { answerFieldsOf, encodeRecord } from '@herald/wire';
import type { LeaderAnswer, MemberList } from '@herald/wire';
import { processClock } from '../time/clock.ts';
import type { Gossip } from '../gossip.ts';

export class MemoryGossip implements Gossip {
  readonly #held = new Map<ElectionName, HeldRecord>();
  readonly #nodeId: NodeId;
  readonly #clock: LeaseClock;
  /** All published records that were new, in order. */
  readonly published: LeaderRecord[] = [];
  /** Addresses that were introduced, and are not gone. */
  introduced: readonly Address[] = [];
  /** The key id that its records carry. */
  signingKeyId = '';
  /** Ids of the members that answer. */
  reachable: readonly string[] = [];
  readonly #observers = new Set<MemberObserver>();
  readonly observers = {
    add: (observer: MemberObserver): void => void this.#observers.add(observer),
  };
  /** Why the cluster refuses the elector that it belongs to. */
  refusal: string | undefined;
  readonly acceptance = new Acceptance();
  /** Selects records to drop, as if the tier were cut off from their issuer. */
  isDeafTo: (record: LeaderRecord) => boolean = () => false;

  /** Called with each new record that its own elector publishes. */
  onPublish: (record: LeaderRecord) => void = () => undefined;

  constructor(nodeId: NodeId, clock: LeaseClock = processClock) {
    this.#nodeId = nodeId;
    this.#clock = clock;
  }

  nowMs(): number {
    return this.#clock.nowMs();
  }

  publish(record: LeaderRecord): boolean {
    if (!this.receive({ ...encodeRecord(record), keyId: this.signingKeyId }, 0)) return false;
    this.onPublish(record);
    return true;
  }

  isNews(record: LeaderRecord): boolean {
    const before = this.leader(record.election)?.sealed.record.version;
    return !this.isDeafTo(record) && isNewer(record.version, before);
  }

  /**
   * Receives a record as if from another member.
   * @returns whether it was new
   */
  receive(sealed: HeldRecord['sealed'], ageMs: number): boolean {
    const { record } = sealed;
    if (!this.isNews(record)) return false;
    const before = this.leader(record.election)?.sealed.record.version;
    const held = { sealed, appliedAtMs: this.nowMs(), ageAtApplyMs: ageMs, hops: 0 };
    this.#held.set(record.election, held);
    this.published.push(record);
    const isChange = before === undefined || !isSameChange(record.version, before);
    for (const observer of this.#observers) observer.applied?.(held, isChange);
    return true;
  }

  leader(election: ElectionName): HeldRecord | undefined {
    return this.#held.get(election);
  }

  answer(election: ElectionName, minVersion?: Version): LeaderAnswer {
    const held = this.leader(election);
    const behind = isBehind(held?.sealed.record.version, minVersion);
    return { ...answerFieldsOf(held, this.nowMs()), behind, ask: [], nodeId: this.#nodeId };
  }

  members(): MemberList {
    const members = this.reachable.map((id, index) => ({
      contact: {
        nodeId: parseNodeId(id),
        generation: 1,
        role: 'elector' as const,
        address: parseAddress(`127.0.0.1:${index + 1}`),
      },
      linked: true,
      self: false,
      roundTripMs: 0,
      inTree: false,
      facts: {
        ...({ status: 'up', reachability: 'reachable' } as const),
        suspected: false,
        unreachableForMs: 0,
        zone: '',
        build: '',
        metadata: {},
      },
    }));
    return { cluster: parseClusterName('test'), members };
  }

  introduce(addresses: readonly Address[], _role?: Role, gone: readonly Address[] = []): void {
    this.introduced = [...this.introduced.filter((each) => !gone.includes(each)), ...addresses];
  }

  /** For assertions: `leader 0.5.5.0 a`. */
  describe(election: ElectionName): string {
    const record = this.leader(election)?.sealed.record;
    if (record === undefined) return 'unknown';
    const version = formatVersion(record.version);
    return record.kind === 'leader'
      ? `leader ${version} ${record.leader.id}`
      : `vacancy ${version}`;
  }
}
