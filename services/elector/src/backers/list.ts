/**
 * A leader's list of backers in etcd, and whose pledges it therefore needs.
 *
 * Rule P1.17: The list changes only while the deadline rests on the pulse alone, and by compare-and-swap. A backer has
 * to pledge from before the write that names it, until etcd has confirmed a later write without it.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Address } from '@herald/core';
import type { Campaign } from '../campaign/campaign.ts';
import type { LoopContext } from '../campaign/context.ts';
import type { Backer } from './backer.ts';
import { formatList, keysOf } from './keys.ts';
import type { PledgeCalls } from './pledge-calls.ts';

/** With one backer, two lost machines would cost the long lease. Each further backer is one more that has to answer. */
const backersMax = 2;

/** The elector that holds the lease. */
export interface Holder {
  readonly context: LoopContext;
  readonly campaigns: readonly Campaign[];
  readonly calls: PledgeCalls;
  readonly backer: Pick<Backer, 'livingHolderOf' | 'process'>;
}

/** The addresses of backers, by process. */
export type Backers = ReadonlyMap<string, Address>;

/** The first living standbys with the option, in the elections that this elector leads. So a mere standby has none. */
export function chooseBackers({ backer, campaigns, context }: Holder): Backers {
  const chosen = new Map<string, Address>();
  for (const { candidates, term } of campaigns) {
    for (const key of term === undefined ? [] : candidates) {
      const { leaseId, proposal } = key;
      if (context.lineageTracker.isFromBackup(key, proposal.lineage)) continue;
      const [process, address] = [backer.livingHolderOf(leaseId), proposal.leader.electorAddress];
      if (process !== undefined && process !== backer.process && address)
        chosen.set(process, address);
      if (chosen.size === backersMax) return chosen;
    }
  }
  return chosen;
}

export interface ListFacts {
  readonly hasStandby: boolean;
  /** Whether the list has to be written, so that it names the standbys. */
  readonly isOutdated: boolean;
  /** Until when backers stay on the list without a standby; undefined if they do not. */
  readonly keptUntilMs: number | undefined;
  /** When the backers were last tried; undefined if they are new. */
  readonly triedAtMs: number | undefined;
  readonly ttlMs: number;
  readonly nowMs: number;
}

/**
 * To *try* backers is to ask for a pledge for no time, which shows a blocked path before an outage does, and keeps the
 * connections open. Backers that are no standbys any more may have lost etcd first, so the leader *keeps* them for as
 * long as they pass that trial.
 */
export function decideList(facts: ListFacts): 'keep' | 'write' | 'try' | 'wait' {
  const { hasStandby, isOutdated, keptUntilMs, nowMs, triedAtMs, ttlMs } = facts;
  if (!hasStandby && keptUntilMs !== undefined && nowMs < keptUntilMs) return 'keep';
  if (isOutdated) return 'write';
  return triedAtMs === undefined || nowMs - triedAtMs >= ttlMs ? 'try' : 'wait';
}

export class BackerList {
  /** All that the list names, or may come to name by a write whose outcome is unknown. */
  needed: Backers = new Map();
  /** Whether the list is empty or may become so. Every elector may then revoke, so no pledges are enough. */
  isOpen = true;
  /** The backers that the list certainly names; undefined after a write whose outcome is unknown. */
  #written: Backers | undefined = new Map();

  names(wanted: Backers): boolean {
    return isDeepStrictEqual(wanted, this.#written);
  }

  /** Resolves to whether etcd has confirmed the write. Calls must not overlap. */
  async write(wanted: Backers, leaseId: bigint, { backer, context }: Holder): Promise<boolean> {
    this.#written = undefined;
    this.needed = new Map([...this.needed, ...wanted]);
    this.isOpen ||= wanted.size === 0;
    const stored = await context.etcd.get(keysOf(context.clusterPath, leaseId).list);
    if (stored === undefined) return false;
    const { key, modRevision } = stored;
    const value = formatList(backer.process, [...wanted.keys()]);
    // The condition keeps an earlier write from arriving after this one.
    const revision = await context.etcd.putIf({ key, value }, [{ key, modRevision }], leaseId);
    if (revision === undefined) return false;
    [this.needed, this.isOpen, this.#written] = [wanted, wanted.size === 0, wanted];
    return true;
  }
}
