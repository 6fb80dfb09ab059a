/**
 * A leader's list of backers in etcd, and whose pledges it therefore needs.
 *
 * Rule P1.17: The list changes only while the deadline rests on the pulse alone, and by compare-and-swap. A backer has to
 * pledge from before the write that names it, until etcd has confirmed a later write without it.
 */
import type { Address } from '@herald/core';
import type { Campaign } from '../campaign/campaign.ts';
import type { LoopContext } from '../campaign/context.ts';
import { formatList, keysOf, type Peer } from './keys.ts';
import type { PledgeCalls } from './pledge-calls.ts';

/** With one backer, two lost machines would cost the long lease. Each further backer is one more that has to answer. */
const backersMax = 2;

/** The elector that holds the lease. */
export interface Holder {
  readonly context: LoopContext;
  readonly campaigns: readonly Campaign[];
  readonly calls: PledgeCalls;
  readonly process: string;
  readonly peers: ReadonlyMap<bigint, Peer>;
}

/** The addresses of backers, by process. */
export type Backers = ReadonlyMap<string, Address>;

/** The first living standbys with the option, in the elections that this elector leads. So a mere standby has none. */
export function chooseBackers({ campaigns, context, peers, process }: Holder): Backers {
  const chosen = new Map<string, Address>();
  for (const { candidates, term } of campaigns) {
    for (const key of term === undefined ? [] : candidates) {
      const { leaseId, proposal } = key;
      if (context.lineageTracker.isFromBackup(key, proposal.lineage)) continue;
      const [peer, address] = [peers.get(leaseId), proposal.leader.electorAddress];
      if (peer?.hasPulse && peer.process !== process && address) chosen.set(peer.process, address);
      if (chosen.size === backersMax) return chosen;
    }
  }
  return chosen;
}

export class BackerList {
  /** All that the list names, or may come to name by a write whose outcome is unknown. */
  needed: Backers = new Map();
  /** Whether the list is empty or may become so. Every elector may then revoke, so no pledges are enough. */
  isOpen = true;
  /** What the list certainly names; undefined after a write whose outcome is unknown. */
  #written: string | undefined = '';

  /** Resolves to whether the list has changed. Calls must not overlap. */
  async write(wanted: Backers, leaseId: bigint, { context, process }: Holder): Promise<boolean> {
    const names = [...wanted].sort().join();
    if (names === this.#written) return false;
    this.#written = undefined;
    this.needed = new Map([...this.needed, ...wanted]);
    this.isOpen ||= wanted.size === 0;
    const stored = await context.etcd.get(keysOf(context.clusterPath, leaseId).list);
    if (stored === undefined) return false;
    const { key, modRevision } = stored;
    const value = formatList(process, [...wanted.keys()]);
    // The condition keeps an earlier write from arriving after this one.
    const revision = await context.etcd.putIf({ key, value }, [{ key, modRevision }], leaseId);
    if (revision === undefined) return false;
    [this.needed, this.isOpen, this.#written] = [wanted, wanted.size === 0, names];
    return true;
  }
}
