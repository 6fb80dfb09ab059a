/**
 * Uses the elector addresses in candidate keys as gossip seeds, so that electors discover each other. An address is
 * dropped once no candidate key contains it, because it may be reassigned to an elector that uses another etcd.
 */
import type { Address, ElectionName } from '@herald/core';
import type { Gossip } from '../gossip.ts';
import type { CandidateKey } from '../candidates/election-cache.ts';

export class ElectorSeeds {
  readonly #gossip: Pick<Gossip, 'introduce'>;
  readonly #byElection = new Map<ElectionName, ReadonlySet<Address>>();
  /** The number of elections in which each address is a candidate. */
  readonly #counts = new Map<Address, number>();

  constructor(gossip: Pick<Gossip, 'introduce'>) {
    this.#gossip = gossip;
  }

  update(
    election: ElectionName,
    candidates: readonly CandidateKey[],
    own: Address | undefined,
  ): void {
    const addresses = candidates.flatMap(({ proposal }) => proposal.leader.electorAddress ?? []);
    const currentAddresses = new Set(addresses.filter((address) => address !== own));
    const before = this.#byElection.get(election) ?? [];
    this.#byElection.set(election, currentAddresses);
    const added = [...currentAddresses].filter((address) => this.#count(address, 1) === 1);
    const gone = [...before].filter((address) => this.#count(address, -1) === 0);
    if (added.length + gone.length > 0) this.#gossip.introduce(added, 'elector', gone);
  }

  #count(address: Address, change: number): number {
    const count = (this.#counts.get(address) ?? 0) + change;
    if (count === 0) this.#counts.delete(address);
    else this.#counts.set(address, count);
    return count;
  }
}
