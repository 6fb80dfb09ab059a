/** One election as etcd decides it: who leads, and every record that was issued. */
import {
  isSameChange,
  parseNodeId,
  type Address,
  type ElectionName,
  type LeaderRecord,
  type NodeId,
  type SealedRecord,
  type Version,
} from '@herald/core';
import { encodeRecord, type RecordSigner } from '@herald/wire';
import { simulatedLeaseMs } from '../records.ts';
import type { VirtualTime } from '../virtual-time.ts';

export interface Issued {
  readonly sealed: SealedRecord;
  readonly atMs: number;
}

export interface Candidate {
  readonly id: NodeId;
  readonly address: Address;
  readonly serviceAddress: string;
}

export class ElectionAmong<Member extends Candidate> {
  readonly name: ElectionName;
  /** The elector whose service accepts calls. */
  leader: Member | undefined;
  /** The elector that still holds the election, but refuses calls because it is handing over. */
  leaving: Member | undefined;
  /** When the last record was issued that was not a renewal. */
  changedAtMs = 0;
  /** Called after each record. */
  readonly listeners = new Set<() => void>();
  readonly #time: VirtualTime;
  readonly #signer: RecordSigner | undefined;
  readonly #issued: Issued[] = [];
  #version: Version = { lineage: 0, epoch: 0n, sequence: 0n, renewal: 0 };
  #cancelRenewal = (): void => undefined;

  constructor(name: ElectionName, time: VirtualTime, signer: RecordSigner | undefined) {
    this.name = name;
    this.#time = time;
    this.#signer = signer;
  }

  get newest(): Issued | undefined {
    return this.#issued.at(-1);
  }

  /** The newest record that was issued until `atMs`. */
  asOf(atMs: number): Issued | undefined {
    return this.#issued.findLast((each) => each.atMs <= atMs);
  }

  /** The last renewal of the change that `version` belongs to, or `undefined` if there was no such change. */
  lastOf(version: Version): Issued | undefined {
    return this.#issued.findLast(({ sealed }) => isSameChange(sealed.record.version, version));
  }

  elect(leader: Member): void {
    const revision = this.#version.sequence + 7n;
    this.leader = leader;
    this.leaving = undefined;
    this.#version = { lineage: 0, epoch: revision, sequence: revision, renewal: 0 };
    this.#renew(leader);
  }

  beginHandOver(): void {
    this.leaving ??= this.leader;
    this.leader = undefined;
  }

  vacate(): void {
    this.fallSilent();
    const version = { ...this.#version, sequence: this.#version.sequence + 1n, renewal: 0 };
    this.#version = version;
    this.#issue({ kind: 'vacancy', election: this.name, version, issuer: parseNodeId('standby') });
  }

  /** The leader has crashed, and nobody knows yet. */
  fallSilent(): void {
    this.leader = this.leaving = undefined;
    this.#cancelRenewal();
  }

  #renew(member: Member): void {
    const { address, id, serviceAddress } = member;
    const version = this.#version;
    this.#cancelRenewal();
    this.#issue({
      kind: 'leader',
      election: this.name,
      version,
      issuer: id,
      leader: { id, address: serviceAddress, electorAddress: address, metadata: { zone: 'a' } },
      validityMs: simulatedLeaseMs,
    });
    this.#cancelRenewal = this.#time.after(simulatedLeaseMs / 3, () => {
      this.#version = { ...version, renewal: version.renewal + 1 };
      this.#renew(member);
    });
  }

  #issue(record: LeaderRecord): void {
    if (record.version.renewal === 0) this.changedAtMs = this.#time.nowMs;
    this.#issued.push({ sealed: encodeRecord(record, this.#signer), atMs: this.#time.nowMs });
    for (const listener of this.listeners) listener();
  }
}
