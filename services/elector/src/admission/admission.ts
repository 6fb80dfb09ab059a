/**
 * The control loop's door to the other electors. It decides whether this elector may campaign among them, detects
 * twins, and introduces the other candidates to the gossip member.
 */
import type { ElectionName, Leader } from '@herald/core';
import type { Logger } from '@herald/program/log';
import type { Gossip } from '../gossip.ts';
import type { LineageTracker } from '../lineage/index.ts';
import type { ElectorClock } from '../time/clock.ts';
import { ElectorSeeds } from './elector-seeds.ts';
import { eligibilityOf, type Circumstances, type Eligibility } from './eligibility.ts';
import { MembershipCheck } from './membership-check.ts';
import type { PauseKey } from './pause-key.ts';
import { Strangers, type Campaign } from './strangers.ts';
import { TwinDetector } from './twin.ts';

interface AdmissionContext {
  readonly clock: ElectorClock;
  readonly gossip: Gossip;
  readonly lineageTracker: LineageTracker;
  readonly logger: Logger;
  readonly pauseKey: PauseKey;
}

export class Admission {
  readonly #context: AdmissionContext;
  readonly #membership: MembershipCheck;
  readonly #strangers: Strangers;
  readonly #seeds: ElectorSeeds;
  readonly #twins = new Map<ElectionName, TwinDetector>();
  #signingKeyId = '';

  /** @param reconsider Called when all elections need another `review`. */
  constructor(context: AdmissionContext, reconsider: () => void) {
    const { clock, gossip, logger } = context;
    this.#context = context;
    this.#membership = new MembershipCheck(gossip, logger, () => clock.nowMs());
    this.#strangers = new Strangers(context, reconsider);
    this.#seeds = new ElectorSeeds(gossip);
  }

  eligibilityIn(campaign: Campaign, etcd: Pick<Circumstances, 'byEtcd' | 'failure'>): Eligibility {
    return eligibilityOf({
      ...etcd,
      isPaused: this.#context.pauseKey.isSet,
      lineageLost: this.#context.lineageTracker.refusal,
      notAdmitted: this.#membership.check(),
      yielding: this.#strangers.refusalIn(campaign.election),
      stranger: this.#strangers.warningIn(campaign),
    });
  }

  twinIn(election: ElectionName): Leader | undefined {
    return this.#twins.get(election)?.twin;
  }

  /** Whether the loop needs a pass although nothing has changed in etcd. */
  needsPass(): boolean {
    const hasNewKey = this.#context.gossip.signingKeyId !== this.#signingKeyId;
    return this.#membership.check() !== undefined || hasNewKey;
  }

  /** Ends all attempts to lead if the cluster refuses this elector. */
  enforce(campaigns: readonly Campaign[]): void {
    if (this.#membership.check() !== undefined)
      for (const each of campaigns) each.giveUp('refused');
  }

  /** Returns true once after the signing key has changed, because all records then have to be signed again. */
  makesAllDue(): boolean {
    const before = this.#signingKeyId;
    this.#signingKeyId = this.#context.gossip.signingKeyId;
    return this.#signingKeyId !== before;
  }

  /** Judges the candidates that a read has shown. Returns whether this elector yields the election to a stranger. */
  review(campaign: Campaign): boolean {
    const { candidates, election, leaseId, profile } = campaign;
    const detector = this.#twins.getOrInsertComputed(election, () => new TwinDetector());
    detector.update(candidates, profile, leaseId);
    return this.#strangers.review(campaign);
  }

  /** Notes that a request, sent at `sentAtMs`, has shown the same candidates as the last `review`. */
  confirm(sentAtMs: number, grantedTtlMs: number | undefined): void {
    for (const each of this.#twins.values()) each.confirm(sentAtMs, grantedTtlMs);
  }

  /** Notes that a read or a renewal has failed. */
  interrupt(): void {
    for (const each of this.#twins.values()) each.interrupt();
  }

  introduce({ candidates, election, profile }: Campaign): void {
    const { lineageTracker } = this.#context;
    const live = candidates.filter(
      (key) => !lineageTracker.isFromBackup(key, key.proposal.lineage),
    );
    this.#seeds.update(election, live, profile.electorAddress);
  }
}
