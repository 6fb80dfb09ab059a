/**
 * What the client believes of one election: the newest record that it ever saw, and when a node last confirmed it. P2
 * lives here: `observe` is the one function that takes a record, and it goes forward only.
 */
import { ageMs, isNewer, isSameChange, withJson } from '@herald/core';
import type { ElectionName, HeldRecord, NodeId, SealedRecord, Version } from '@herald/core';
import type { CarriedRecord, RecordCheck, RecordObjection } from '@herald/wire';
import type { Targets } from './targets.ts';

/** Where a record came from. */
export interface Source {
  /** `host:port` of the sender. */
  readonly endpoint: string;
  readonly nodeId: NodeId;
  /** `refusal`: a service answered NOT_LEADER; `nodeId` is then the elector that issued the record. */
  readonly via: 'lookup' | 'watch' | 'confirm' | 'refusal';
}

export interface KnownRecord extends HeldRecord {
  readonly source: Source;
}

/** A record that arrived. */
export interface Observation {
  readonly carried: CarriedRecord;
  readonly receivedAtMs: number;
  /** How long it was on its way here, as far as can be known; added to its age. */
  readonly transitMs: number;
  readonly source: Source;
}

/** Why a record is not accepted; for people, and as the outcome of the question that brought it. */
export interface Objection {
  readonly outcome: 'rejected' | 'untrusted';
  readonly detail: string;
}

export const untrustedDetails: Readonly<Record<RecordObjection, string>> = {
  unsigned: 'its record is not signed',
  'unknown-key': 'its record is signed by a key that is not among the trusted keys',
  'bad-signature': 'its record does not carry the signature that it claims',
};

/** What decides which records are accepted. */
export interface BeliefParts {
  /** Checks signatures; without it they are not checked. */
  readonly trust: RecordCheck | undefined;
  readonly targets: Targets;
  readonly counters: { untrusted: number };
}

export class Belief {
  readonly #election: ElectionName;
  readonly #parts: BeliefParts;
  readonly #listeners = new Set<() => void>();
  #known: KnownRecord | undefined;
  #confirmedAtMs = -Infinity;
  /** The last version that was known before the lineage was raised. */
  #beforeRaise: Version | undefined;

  constructor(election: ElectionName, parts: BeliefParts) {
    this.#election = election;
    this.#parts = parts;
  }

  get known(): KnownRecord | undefined {
    return this.#known;
  }

  /** When a node last confirmed that there is nothing newer. */
  get confirmedAtMs(): number {
    return this.#confirmedAtMs;
  }

  /**
   * Calls `listener` after each newer record, renewals included, and after a withdrawal.
   *
   * @returns Stops that.
   */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /**
   * The lineage of an epoch that came without one; `undefined` while nothing is known. It is the current lineage, unless
   * the epoch is far ahead in it and names the last leader before a raise, or its successor: epochs can begin anew.
   */
  lineageOf(epoch: bigint): number | undefined {
    const current = this.#known?.sealed.record.version;
    const former = this.#beforeRaise;
    if (current === undefined || former === undefined) return current?.lineage;
    const namesFormer = epoch === former.epoch || epoch === former.epoch + 1n;
    return namesFormer && epoch > current.epoch + 1n ? former.lineage : current.lineage;
  }

  /** @returns `undefined` if the record is acceptable. */
  objectionTo(sealed: SealedRecord): Objection | undefined {
    const { counters, targets, trust } = this.#parts;
    const { record } = sealed;
    // First of all: nothing in a record counts without a signature.
    const untrusted = trust?.objectionTo(sealed);
    if (untrusted !== undefined) {
      counters.untrusted++;
      return { outcome: 'untrusted', detail: untrustedDetails[untrusted] };
    }
    if (record.election !== this.#election) {
      return { outcome: 'rejected', detail: `it spoke of election ${record.election}` };
    }
    if (record.kind === 'vacancy' || targets.acceptsLeaderAt(record.leader.address))
      return undefined;
    const detail = `it named a leader at ${record.leader.address}, which allowTargets does not allow`;
    return { outcome: 'rejected', detail };
  }

  /**
   * Takes in a record if it is newer than the known one.
   *
   * @returns `same`: it is no newer change. `older`: its sender is behind. `refused`: it is not acceptable.
   */
  observe(observation: Observation): 'newer' | 'same' | 'older' | 'refused' {
    const { carried, receivedAtMs, source, transitMs } = observation;
    const { hops, sealed } = carried;
    if (this.objectionTo(sealed) !== undefined) return 'refused';
    const known = this.#known?.sealed.record.version;
    if (known !== undefined && !isNewer(sealed.record.version, known)) {
      // The age stays as first reckoned: no later and luckier estimate makes an old record young again.
      if (!isSameChange(sealed.record.version, known)) return 'older';
      this.#confirmedAtMs = receivedAtMs;
      return 'same';
    }
    const version = withJson(sealed.record.version);
    if (known !== undefined && known.lineage !== version.lineage) this.#beforeRaise = known;
    const ageAtApplyMs = carried.ageMs + transitMs;
    this.#known = { sealed, appliedAtMs: receivedAtMs, ageAtApplyMs, hops, source };
    this.#confirmedAtMs = receivedAtMs;
    this.#notifyListeners();
    return 'newer';
  }

  /**
   * Trusted keys were replaced: if the known record is no longer acceptable, it is as if it had never come. What an
   * untrusted key has signed must not stand in the way of what a trusted one has.
   */
  recheckTrust(): void {
    if (this.#known === undefined || this.objectionTo(this.#known.sealed) === undefined) return;
    this.#known = undefined;
    this.#confirmedAtMs = -Infinity;
    this.#notifyListeners();
  }

  #notifyListeners(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}

/** What one caller asks of a record. */
export interface Requirement {
  /** The lowest epoch that it accepts. */
  readonly minEpoch: bigint;
  /** The lineage of `minEpoch`; every leader of a later one is accepted. Default: that of the record. */
  readonly lineage?: number | undefined;
  /** The oldest record that it accepts. */
  readonly maxAgeMs: number;
  /** Whether it takes a leader whose record has expired. */
  readonly allowExpired: boolean;
}

/** A call without options: any leader whose record is valid. */
export const anyLeader: Requirement = { minEpoch: 0n, maxAgeMs: Infinity, allowExpired: false };

export type Shortfall = 'nothing-known' | 'vacant' | 'epoch-too-low' | 'expired' | 'too-old';

/** What `known` lacks to be given to this caller now; `undefined`: nothing. */
export function shortfall(
  known: KnownRecord | undefined,
  requirement: Requirement,
  nowMs: number,
): Shortfall | undefined {
  if (known === undefined) return 'nothing-known';
  const { record } = known.sealed;
  if (record.kind === 'vacancy') return 'vacant';
  const { epoch, lineage } = record.version;
  const wanted = requirement.lineage ?? lineage;
  if (lineage === wanted ? epoch < requirement.minEpoch : lineage < wanted) return 'epoch-too-low';
  const age = ageMs(known, nowMs);
  if (age >= record.validityMs && !requirement.allowExpired) return 'expired';
  return age > requirement.maxAgeMs ? 'too-old' : undefined;
}

/**
 * How long an answer was on its way: half the round trip, as long as that is as usual. What it took beyond the usual
 * is counted in full: it may all have passed after the answer was given, in the network or in this process.
 *
 * @param usualMs The smoothed round trip to that endpoint; 0 when there is none yet.
 */
export function transitMs(roundTripMs: number, usualMs: number): number {
  const ordinaryMs = usualMs === 0 ? roundTripMs : Math.min(roundTripMs, usualMs);
  return roundTripMs - ordinaryMs / 2;
}
