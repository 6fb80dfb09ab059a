/** One election, as a program holds it: whether this elector leads, since when and for how long. */
import { hostOf, takeTexts } from '@herald/core';
import type { Address, ElectionName, Leader, NodeId, Version } from '@herald/core';
import type { JobInfo } from '@herald/wire';
import { ElectorError } from './errors.ts';
import { ElectionJob } from './jobs/index.ts';
import type { DueRun, JobProgress, OnceOptions, ScheduleOptions } from './jobs/index.ts';
import { TroubleLog } from './trouble.ts';
import type { Campaign, CampaignOptions, CampaignState } from './campaign/campaign.ts';
import { candidateKey, checkProfile } from './campaign/candidate.ts';
import type { Profile } from './campaign/candidate.ts';
import type { ControlLoop } from './campaign/control-loop.ts';
import { moveToFront, successorOf } from './campaign/hand-over.ts';
import { healthOf } from './campaign/health.ts';
import { toLeadership } from './campaign/leadership.ts';
import type { Leadership } from './campaign/leadership.ts';
import type { Ticket } from './campaign/lease.ts';
import { handOverToPreferred } from './campaign/priority.ts';

/** What `proclaim` can change. */
export type ProfileChange = Partial<Pick<Profile, 'address' | 'metadata'>>;

/** A leadership that was given up. */
export interface EndedLeadership {
  /** Epoch of the leadership that ended. */
  readonly epoch: bigint;
  /** The elector that leads now, if a successor was named; undefined: none yet. */
  readonly successor?: NodeId | undefined;
}

export interface CandidacyOptions extends CampaignOptions {
  /** Called before a leadership is given up on purpose, which then waits for it. */
  readonly beforeStepDown?: (() => Promise<void>) | undefined;
  /** How long a candidate of higher priority must have been on standby before a leader hands over to it. */
  readonly preemptDelayMs: number;
}

/** One election of an elector: `elector.election('payments')`. */
export class Candidacy {
  /** Name of the election. */
  readonly election: ElectionName;
  readonly #campaign: Campaign;
  readonly #loop: Pick<ControlLoop, 'troubleIn'>;
  readonly #options: CandidacyOptions;
  readonly #healthTrouble: TroubleLog;
  readonly #job: ElectionJob;

  /** Use `createElector`. */
  constructor(campaign: Campaign, loop: Pick<ControlLoop, 'troubleIn'>, options: CandidacyOptions) {
    const { election } = campaign;
    this.election = election;
    this.#campaign = campaign;
    this.#loop = loop;
    this.#options = options;
    this.#healthTrouble = new TroubleLog(
      'checking health',
      options.logger.child({ election }),
      options.clock,
    );
    this.#job = new ElectionJob({
      ...options,
      election,
      id: campaign.profile.id,
      line: () => campaign.candidates,
      leadership: (each) => this.leadership(each),
    });
  }

  /** `leading`, `waiting` (on standby), or the reason why it is neither. */
  get state(): CampaignState {
    return this.#campaign.state;
  }

  /** The epoch with which it leads or would lead; 0 while it neither leads nor is on standby. */
  get epoch(): bigint {
    return this.#campaign.ticket?.epoch ?? 0n;
  }

  /** Ids of all candidates that it knows of, the leader's first. */
  get line(): readonly NodeId[] {
    return this.#campaign.candidates.map(({ proposal }) => proposal.leader.id);
  }

  /** Its position in `line`: 1 leads, 2 is the first standby; 0 if it has none. */
  get place(): number {
    const { epoch } = this;
    return (
      this.#campaign.candidates.findIndex(({ createRevision }) => createRevision === epoch) + 1
    );
  }

  /** The current problem, for display; empty if there is none. */
  get trouble(): string {
    return (
      this.#loop.troubleIn(this.election) ||
      this.#healthTrouble.text ||
      (this.#job.current?.trouble ?? '')
    );
  }

  /** Another candidate with the same id or address, which is a configuration error. */
  get double(): Leader | undefined {
    return this.#campaign.duplicate;
  }

  /** Version of the record that names it as the leader, without renewals; undefined while it does not lead. */
  get version(): Version | undefined {
    return this.#leading?.version;
  }

  /** The address and metadata that clients see while it leads. */
  get profile(): Profile {
    return this.#campaign.profile;
  }

  /**
   * Whether it leads now. This is true for at most one elector of an election at any moment. It only reads the clock.
   * To write safely, also use the leadership's token.
   */
  isLeader(): boolean {
    return this.#leading !== undefined;
  }

  /**
   * Time left if no further renewal succeeds, in milliseconds; 0 while it does not lead. `ledForMs` is the time so far.
   */
  leadingForMs(): number {
    return this.#leading?.lease.remainingMs() ?? 0;
  }

  /** For how long it has led, in milliseconds; 0 while it does not lead. */
  ledForMs(): number {
    return this.#leading?.ledForMs() ?? 0;
  }

  /**
   * Each leadership of this elector, one after the other. Do the leader's work in the loop, until the
   * leadership's signal aborts. The loop ends when the elector closes, or `signal` aborts. A leadership that began
   * and ended while the loop was busy is left out.
   */
  async *leadership({ signal }: { readonly signal?: AbortSignal } = {}): AsyncGenerator<
    Leadership,
    void,
    undefined
  > {
    let last: Ticket | undefined;
    while (signal?.aborted !== true) {
      const leading = this.#leading;
      if (leading !== undefined && leading !== last) {
        last = leading;
        yield toLeadership(leading);
      } else if (this.state === 'stopped') {
        return;
      } else {
        await this.#campaign.changed(signal);
      }
    }
  }

  /**
   * Runs `work` on schedule, on the elector that leads at that time. All electors of the election need the schedule.
   * Each due time starts at most one run. If nobody leads or the last run is still going, the run starts as soon as
   * possible. Of several missed times only the latest is run.
   *
   * @param when Five fields, as in a crontab: `0 3 * * *`.
   * @param work Ends with a promise. Ask `isLeader()` before each piece of work: see `Leadership.signal`.
   * @throws ElectorError `INVALID_ARGUMENT`
   */
  schedule(when: string, work: (run: DueRun) => unknown, options: ScheduleOptions = {}): void {
    this.#job.schedule(when, work, options);
  }

  /** The last run of its job and the next one, as far as is known; undefined without a schedule. */
  get job(): JobInfo | undefined {
    return this.#job.current?.info((epoch) => {
      return this.#campaign.candidates.some(({ createRevision }) => createRevision === epoch);
    });
  }

  /** @internal For metrics. */
  get jobProgress(): JobProgress | undefined {
    return this.#job.current?.progress;
  }

  /** @internal Sees to one due time: for a process that ends then. */
  runOnce(options: OnceOptions): Promise<void> {
    return this.#job.runOnce(options);
  }

  /** The present leadership; undefined while it does not lead. */
  currentLeadership(): Leadership | undefined {
    return this.#leading && toLeadership(this.#leading);
  }

  /**
   * Ends its leadership, so that the first standby takes over. This elector becomes the last standby.
   *
   * @param reason For the log.
   * @param to The elector that shall lead next. Default: the first standby.
   * @returns undefined when it did not lead
   * @throws ElectorError `HAND_OVER_REFUSED` when `to` cannot lead next: then this one leads on
   */
  async stepDown(
    reason = '',
    { to }: { readonly to?: string | undefined } = {},
  ): Promise<EndedLeadership | undefined> {
    const leading = this.#leading;
    const { beforeStepDown, clusterPath } = this.#options;
    if (leading === undefined) return undefined;
    const ended = await this.#job.holdBack(async () => {
      if (to !== undefined) {
        const { epoch: createRevision, lease } = leading;
        const key = candidateKey(clusterPath, this.election, lease.id);
        await moveToFront(this.#options, this.#campaign.candidates, { key, createRevision }, to);
      }
      await beforeStepDown?.();
      return this.#campaign.stepDown(reason);
    });
    if (to === undefined || ended === undefined) return ended;
    return { ...ended, successor: await successorOf(this.#options, this.election, ended.epoch) };
  }

  /**
   * Changes address or metadata. While it leads, all clients learn the change.
   *
   * @throws WireError when they break a limit; ElectorError when etcd does not take them now: the next renewal writes them
   */
  async proclaim(change: ProfileChange): Promise<void> {
    const metadata = takeTexts(change.metadata ?? this.profile.metadata, 'metadata');
    const profile = { ...this.profile, ...change, metadata };
    checkProfile(profile);
    await this.#campaign.proclaim(profile);
  }

  /**
   * @internal Changes the address of its elector, and that of its service if it has the same host.
   *
   * @throws ElectorError when etcd does not take it now: the next renewal writes it
   */
  async move(before: Address, electorAddress: Address): Promise<void> {
    const { profile } = this;
    const [host, hostNow] = [before, electorAddress].map(hostOf) as [string, string];
    const isBeside = hostOf(profile.address) === host;
    const address = isBeside ? profile.address.replace(host, hostNow) : profile.address;
    await this.#campaign.proclaim({ ...profile, address, electorAddress });
  }

  /**
   * @internal Applies `Elector.pause` and `resume`. After a pause this resolves when its key was given back and, if it led and others
   * wait, when one of them leads.
   */
  async reconsider(): Promise<void> {
    const { beforeStepDown, pauseKey } = this.#options;
    const leading = this.#leading;
    if (pauseKey.isSet && leading !== undefined) await beforeStepDown?.();
    this.#campaign.reconsider();
    while (pauseKey.isSet && this.state === 'joining') await this.#campaign.changed();
    if (leading?.isLeading() === false && this.line.length > 0) {
      await successorOf(this.#options, this.election, leading.epoch);
    }
  }

  /** @internal Starts to campaign; it goes on until `close`. */
  start(): void {
    void this.#keepCheckingHealth();
    const candidacy = {
      priority: this.profile.priority,
      leaderships: this.leadership(),
      line: () => this.#campaign.candidates,
      handOver: async (to: NodeId) => {
        if (this.#job.isBusy) throw new ElectorError('HAND_OVER_REFUSED', 'its job is running');
        return this.stepDown(`${to} has a higher priority`, { to });
      },
    };
    void handOverToPreferred(candidacy, this.#options.preemptDelayMs, this.#options);
  }

  /** @internal Steps down if it leads, and leaves this election for good. Resolves when its key was given back. */
  close(): Promise<void> {
    return this.#campaign.close();
  }

  async #keepCheckingHealth(): Promise<void> {
    const { clock, health } = this.#options;
    const service = () => ({ election: this.election, address: this.profile.address });
    const { closing } = this.#campaign;
    const trouble = this.#healthTrouble;
    for await (const problem of healthOf(health, service, { clock, trouble }, closing)) {
      this.#campaign.setHealth(problem);
    }
  }

  get #leading(): Ticket | undefined {
    const { ticket } = this.#campaign;
    return ticket?.isLeading() === true ? ticket : undefined;
  }
}
