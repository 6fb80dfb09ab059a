/** Follows the records of the cluster, so that a new leader can tell what it saw of the former one. */
import type { ElectionName, FencingToken, HeldRecord, MemberView } from '@herald/core';
import type { Sighting } from './entries.ts';

/** A sighting, with the signs of a crash. These are not stored. */
export interface LiveSighting extends Sighting {
  /** When the leader's last own record expires, or when it retracted a record that was about to expire. */
  readonly validUntilMs: number;
  /** Whether the leader's member has restarted since that record, without leaving first. */
  readonly hasRestarted: boolean;
}

/** A leader that cannot renew its lease retracts its record after this share of the validity, or later. */
const lateShare = 2 / 3;

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };

export class Sightings {
  /**
   * The last two leaderships of each election, newest first, with times on the member's clock. One is
   * not enough, because others may vouch for a new leader before it knows that it leads.
   */
  readonly #last = new Map<ElectionName, readonly Mutable<LiveSighting>[]>();

  constructor(elections: Iterable<ElectionName>) {
    for (const election of elections) this.#last.set(election, []);
  }

  /** Called for every renewal of every election, so it allocates only for a new leadership. */
  applied({ ageAtApplyMs, appliedAtMs, sealed: { record } }: HeldRecord): void {
    const last = this.#last.get(record.election);
    if (last === undefined) return;
    const { epoch, lineage } = record.version;
    let [seen] = last;
    if (seen?.token.epoch !== epoch || seen.token.lineage !== lineage) {
      const unseen = { id: undefined, heardMs: undefined, goneMs: undefined };
      seen = { token: { lineage, epoch }, ...unseen, validUntilMs: Infinity, hasRestarted: false };
      this.#last.set(record.election, [seen, ...last.slice(0, 1)]);
    }
    const issuedMs = appliedAtMs - ageAtApplyMs;
    if (record.kind === 'vacancy') {
      if (record.unknownHolder !== true) seen.goneMs ??= issuedMs;
      return;
    }
    seen.id = record.leader.id;
    // A record that another elector has issued only shows that the lease has not run out.
    if (record.issuer !== record.leader.id) return;
    if (record.validityMs === 0) {
      seen.goneMs ??= issuedMs;
      const { heardMs = issuedMs, validUntilMs } = seen;
      const isLate = issuedMs - heardMs >= lateShare * (validUntilMs - heardMs);
      if (isLate) seen.validUntilMs = Math.min(validUntilMs, seen.goneMs);
    } else {
      seen.heardMs = issuedMs;
      seen.validUntilMs = issuedMs + record.validityMs;
      seen.hasRestarted = false;
    }
  }

  memberChanged(view: MemberView | undefined, previous: MemberView | undefined): void {
    if (view?.state.contact.role !== 'elector' || previous?.state.status !== 'up') return;
    const { generation, nodeId } = view.state.contact;
    if (generation === previous.state.contact.generation) return;
    for (const seen of [...this.#last.values()].flat()) seen.hasRestarted ||= seen.id === nodeId;
  }

  before(election: ElectionName, { epoch, lineage }: FencingToken): LiveSighting | undefined {
    return this.#last
      .get(election)
      ?.find(({ token }) =>
        token.lineage === lineage ? token.epoch < epoch : token.lineage < lineage,
      );
  }
}
