/** Follows the records of the gossip tier, so that a new leader can tell what it saw of the former one. */
import type { ElectionName, FencingToken, HeldRecord } from '@herald/core';
import type { Sighting } from './entries.ts';

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };

export class Sightings {
  /**
   * The last two leaderships of each election, newest first, with times on the tier's clock. One is
   * not enough, because others may vouch for a new leader before it knows that it leads.
   */
  readonly #last = new Map<ElectionName, readonly Mutable<Sighting>[]>();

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
      seen = { token: { lineage, epoch }, id: undefined, heardMs: undefined, goneMs: undefined };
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
    if (record.validityMs === 0) seen.goneMs ??= issuedMs;
    else seen.heardMs = issuedMs;
  }

  /** The leadership before the one with this token. */
  before(election: ElectionName, { epoch, lineage }: FencingToken): Sighting | undefined {
    return this.#last
      .get(election)
      ?.find(({ token }) =>
        token.lineage === lineage ? token.epoch < epoch : token.lineage < lineage,
      );
  }
}
