/** The inside of a `Candidacy`: one election as Herald's own commands, services and metrics see it. */
import { withJson } from '@herald/base';
import { hostOf, type Address, type ElectionName, type Leader, type NodeId } from '@herald/core';
import type { Conditions, Finding } from '@herald/diagnosis';
import type { Eligibility } from './admission/eligibility.ts';
import type { Campaign } from './campaign/campaign.ts';
import type { ElectorContext } from './campaign/context.ts';
import type { ControlLoop } from './campaign/control-loop.ts';
import { ElectorError } from './errors.ts';
import { stepDown, type EndedLeadership } from './hand-over/hand-over.ts';
import { handOverToPreferred } from './hand-over/priority.ts';
import type { ElectionJob, ElectorJobs } from './jobs/index.ts';
import { planned, type HandOverMode } from './term/hand-over-mode.ts';
import type { Leadership } from './term/leadership.ts';

type Loop = Pick<ControlLoop, 'eligibilityIn' | 'twinIn'>;

export class CandidacyRuntime {
  readonly election: ElectionName;
  readonly campaign: Campaign;
  readonly job: ElectionJob;
  readonly context: ElectorContext;
  /** The current warnings and problems of the whole elector. */
  readonly conditions: Conditions;
  /** Whether the command of `herald run` is ready for requests. If unset, a leader is ready at once. */
  isReadyIn: ((leadership: Leadership) => boolean) | undefined;
  readonly #loop: Loop;

  constructor(campaign: Campaign, loop: Loop, jobs: ElectorJobs, context: ElectorContext) {
    this.election = campaign.election;
    this.campaign = campaign;
    this.job = jobs.add(campaign, context);
    this.context = context;
    this.conditions = context.conditions;
    this.#loop = loop;
  }

  /** Starts the health check, and the hand-overs to candidates of higher priority. */
  start(): void {
    void this.campaign.health.keepChecking();
    const handOver = async (to: NodeId): Promise<unknown> => {
      if (this.job.isRunning) throw new ElectorError('HAND_OVER_REFUSED', 'its job is running');
      return this.handOverIfFollowed(`${to} has a higher priority`, planned, to);
    };
    void handOverToPreferred(this.campaign, handOver, this.context);
  }

  /** Whether this elector may campaign, and why not. */
  eligibility(): Eligibility {
    return this.#loop.eligibilityIn(this.campaign);
  }

  get twin(): Leader | undefined {
    return this.#loop.twinIn(this.election);
  }

  /** The finding behind `Candidacy.trouble`. A check that cannot start counts only until this elector has joined. */
  get problem(): Finding | undefined {
    const { campaign, conditions, election } = this;
    return (
      this.eligibility().problem ??
      campaign.health.trouble.current ??
      (campaign.state === 'joining' ? conditions.find('CHECK_NOT_STARTED', election) : undefined) ??
      this.job.current?.report.trouble.current
    );
  }

  /** Whether this elector leads but its command is not ready yet, so `GET /leader` still turns proxies away. */
  get awaitsCheck(): boolean {
    const leadership = this.campaign.openTerm?.open;
    return leadership !== undefined && this.isReadyIn?.(leadership) === false;
  }

  /** Whether this elector leads, and its command has yet to pass a check. */
  get isStarting(): boolean {
    return this.campaign.term?.isStarting === true || this.awaitsCheck;
  }

  /** Why this leader might not be doing its work, for example because its command has not started yet. */
  get idleBecause(): string | undefined {
    if (this.isStarting) return 'its command has not passed its --check yet';
    return this.campaign.term?.idleBecause;
  }

  /** Like `Candidacy.stepDown`, but the caller chooses what the hand-over waits for. */
  async handOver(
    reason: string,
    mode: HandOverMode,
    to?: string,
  ): Promise<EndedLeadership | undefined> {
    return withJson(await stepDown(this.campaign, this.context, { ...mode, reason, to }));
  }

  /** Like `handOver`, for operators and priorities. P15.11: nobody could follow a leader that leads on pledges. */
  async handOverIfFollowed(...request: Parameters<CandidacyRuntime['handOver']>) {
    const isOutage = this.campaign.term?.ticket.lease.isPledged && this.eligibility().problem;
    if (!isOutage) return this.handOver(...request);
    const why = 'it leads on pledges because etcd does not answer, so no standby could follow';
    throw new ElectorError('HAND_OVER_REFUSED', why);
  }

  /**
   * Changes the elector's address, and also the service's address if it has the same host.
   *
   * @throws ElectorError if etcd does not accept the write now. The next renewal then writes it.
   */
  async move(before: Address, electorAddress: Address): Promise<void> {
    const { profile, value } = this.campaign;
    const [host, newHost] = [before, electorAddress].map(hostOf) as [string, string];
    const isOnSameHost = hostOf(profile.address) === host;
    const address = isOnSameHost ? profile.address.replace(host, newHost) : profile.address;
    await value.proclaim({ ...profile, address, electorAddress });
  }
}
