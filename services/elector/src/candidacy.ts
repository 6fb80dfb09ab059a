/** One election, as a program holds it: whether this elector leads, since when and for how long. */
import {
  hostOf,
  ifAny,
  ifGiven,
  messageOf,
  takeSignal,
  takeText,
  takeTexts,
  takeYesNo,
  withJson,
} from '@herald/core';
import type { Address, ElectionName, Leader, NodeId, Version, Warn } from '@herald/core';
import { optionCheck } from '@herald/wire';
import type { JobInfo } from '@herald/wire';
import { checked, ElectorError } from './errors.ts';
import { ElectionJob } from './jobs/index.ts';
import type {
  DueRun,
  JobCalls,
  JobProgress,
  OnceOptions,
  OrderWatch,
  ScheduleOptions,
} from './jobs/index.ts';
import { TroubleLog } from './trouble.ts';
import type { Campaign, CampaignOptions, CampaignState } from './campaign/campaign.ts';
import { checkProfile } from './campaign/candidate.ts';
import type { Profile } from './campaign/candidate.ts';
import type { ControlLoop } from './campaign/control-loop.ts';
import { healthOf } from './campaign/health.ts';
import type { Leadership } from './term/leadership.ts';
import { LeadershipLoops } from './term/leadership-loops.ts';
import { handOverToPreferred } from './campaign/priority.ts';
import { applyPause, leave, stepDown } from './term/hand-over.ts';
import type { EndedLeadership } from './term/hand-over.ts';
import { ownManner, planned } from './term/manner.ts';
import type { Manner } from './term/manner.ts';
import type { Term } from './term/term.ts';

/** What `proclaim` can change. */
export type ProfileChange = Partial<Pick<Profile, 'address' | 'metadata'>>;

/** How the program gives up a leadership. */
export interface GracefulOptions {
  /**
   * Makes it a planned change, as on SIGTERM: a run finishes first, and the bodies of `leadership()` loops and guarded
   * calls end before a successor begins. Do not await it in such a body or call, because that waits for itself until
   * `stopTimeoutMs`. Default: false.
   */
  readonly graceful?: boolean | undefined;
}

export interface StepDownOptions extends GracefulOptions {
  /** The elector that shall lead next. Default: the first standby. */
  readonly to?: string | undefined;
}

/** @throws ElectorError `INVALID_ARGUMENT` */
export function mannerOf({ graceful }: GracefulOptions): Manner {
  return ownManner(checked(() => takeYesNo(graceful, 'graceful')));
}

export interface CandidacyOptions extends CampaignOptions {
  readonly warn: Warn;
  /** @internal */
  readonly orderWatch?: OrderWatch;
  /** Shared by all elections of an elector. */
  readonly jobCalls: JobCalls;
  /** How long a candidate of higher priority must have been on standby before a leader hands over to it. */
  readonly preemptDelayMs: number;
}

const checkNames = {
  leadership: optionCheck<{ signal: AbortSignal }>('leadership', { signal: true }),
  schedule: optionCheck<ScheduleOptions>('schedule', {
    timezone: true,
    retry: true,
    finishTimeoutMs: true,
    since: true,
    signal: true,
  }),
  stepDown: optionCheck<StepDownOptions>('stepDown', { to: true, graceful: true }),
  proclaim: optionCheck<ProfileChange>('proclaim', { address: true, metadata: true }),
} as const;

type Loop = Pick<ControlLoop, 'troubleIn'> & Partial<Pick<ControlLoop, 'strangerIn'>>;

/** One election of an elector: `elector.election('payments')`. */
export class Candidacy {
  /** Name of the election. */
  readonly election: ElectionName;
  readonly #campaign: Campaign;
  readonly #loop: Loop;
  readonly #options: CandidacyOptions;
  readonly #healthTrouble: TroubleLog;
  readonly #job: ElectionJob;
  readonly #loops: LeadershipLoops;

  /** Use `createElector`. */
  constructor(campaign: Campaign, loop: Loop, options: CandidacyOptions) {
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
      terms: (signal) => campaign.terms(signal),
    });
    this.#loops = new LeadershipLoops(options.clock, (text) => options.warn(election, text));
  }

  /** `leading` (also while it hands over), `waiting` (on standby), or the reason why it is neither. */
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
      // A service that stops closes its port.
      (this.term?.isHandingOver === true ? '' : this.#healthTrouble.text) ||
      (this.#job.current?.trouble ?? '')
    );
  }

  /** Another candidate with the same id or address, which is a configuration error. */
  get double(): Leader | undefined {
    return this.#campaign.duplicate;
  }

  /** Version of the record that names it as the leader, without renewals; undefined while it does not lead. */
  get version(): Version | undefined {
    return withJson(this.#campaign.openTerm?.ticket.version);
  }

  /** The address and metadata that clients see while it leads. */
  get profile(): Profile {
    return this.#campaign.profile;
  }

  /**
   * Whether it leads now. This is true for at most one elector of an election at any moment. It only reads the clock.
   * It turns false when a hand-over lets nothing new begin. To write safely, also use the leadership's token.
   */
  isLeader(): boolean {
    return this.currentLeadership() !== undefined;
  }

  /**
   * Time left if no further renewal succeeds, in milliseconds; 0 while it does not lead. `ledForMs` is the time so far.
   */
  leadingForMs(): number {
    return this.currentLeadership()?.leadingForMs() ?? 0;
  }

  /** For how long it has led, in milliseconds; 0 while it does not lead. */
  ledForMs(): number {
    return this.term?.ticket.ledForMs() ?? 0;
  }

  /**
   * Each leadership of this elector, one after the other. Do the leader's work in the body of a `for await` loop, until
   * the leadership's signal aborts: a planned change waits for the body. The loop ends when the elector closes, or
   * `signal` aborts. A leadership that began and ended while the loop was busy is left out.
   */
  leadership(
    options: { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<Leadership, void, undefined> {
    const signal = checked(() =>
      ifAny(checkNames.leadership(options).signal, 'signal', takeSignal),
    );
    return this.#loops.over(this.#campaign.terms(signal));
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
    this.#job.schedule(when, work, checkNames.schedule(options));
  }

  /** The last run of its job and the next one, as far as is known; undefined without a schedule. */
  get job(): JobInfo | undefined {
    return this.#job.current?.info((epoch) => {
      return this.#campaign.candidates.some(({ createRevision }) => createRevision === epoch);
    });
  }

  /** The present leadership; undefined while it does not lead. */
  currentLeadership(): Leadership | undefined {
    return this.#campaign.openTerm?.open;
  }

  /**
   * Ends its leadership, so that the first standby takes over. This elector becomes the last standby. It waits for the
   * leader's work only with `graceful`.
   *
   * @param reason For the log.
   * @returns undefined when it did not lead
   * @throws ElectorError `HAND_OVER_REFUSED` when `to` cannot lead next: then this one leads on
   */
  async stepDown(reason = '', options: StepDownOptions = {}): Promise<EndedLeadership | undefined> {
    const given = checkNames.stepDown(options);
    const to = checked(() => ifGiven(given.to, 'to', takeText));
    // Programs pass on what they have caught, and no reason may keep them from stepping down.
    return this.handOver(ifAny(reason, 'reason', messageOf) ?? '', mannerOf(given), to);
  }

  /**
   * Changes address or metadata. While it leads, all clients learn the change.
   *
   * @throws WireError when they break a limit; ElectorError when etcd does not take them now: the next renewal writes them
   */
  async proclaim(change: ProfileChange): Promise<void> {
    const given = checkNames.proclaim(change);
    const address = checked(() => takeText(given.address ?? this.profile.address, 'address'));
    const metadata = takeTexts(given.metadata ?? this.profile.metadata, 'metadata');
    const profile = { ...this.profile, ...given, address, metadata };
    checkProfile(profile);
    await this.#campaign.proclaim(profile);
  }

  // What follows is for the programs that Herald ships, such as `herald run`, and for the guard.

  /** @internal Names a candidate that the cluster refuses; empty if there is none. It keeps nobody from leading. */
  get stranger(): string {
    return this.#loop.strangerIn?.(this.#campaign) ?? '';
  }

  /** @internal The present leadership, also while it is handed over. */
  get term(): Term | undefined {
    return this.#campaign.term;
  }

  /** @internal The latest leadership, which may be over. */
  get lastTerm(): Term | undefined {
    return this.#campaign.lastTerm;
  }

  /** @internal Each leadership, for work that tells the term what a hand-over has to wait for. */
  terms(signal?: AbortSignal): AsyncGenerator<Term, void, undefined> {
    return this.#campaign.terms(signal);
  }

  /** @internal `stepDown`, in any manner. */
  async handOver(
    reason: string,
    manner: Manner,
    to?: string,
  ): Promise<EndedLeadership | undefined> {
    return withJson(await stepDown(this.#campaign, this.#options, { ...manner, reason, to }));
  }

  /** @internal For metrics. */
  get jobProgress(): JobProgress | undefined {
    return this.#job.current?.progress;
  }

  /** @internal Sees to one due time: for a process that ends then. */
  runOnce(options: OnceOptions): Promise<void> {
    return this.#job.runOnce(options);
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

  /** @internal For a check that is made outside of the elector. It stays out of the election while there is a problem. */
  reportHealth(problem: ElectorError | undefined): void {
    if (problem === undefined) this.#healthTrouble.clear();
    else this.#healthTrouble.report(problem);
    this.#campaign.setHealth(problem);
  }

  /** @internal Starts to campaign; it goes on until `close`. */
  start(): void {
    void this.#keepCheckingHealth();
    const candidacy = {
      priority: this.profile.priority,
      terms: this.terms(),
      line: () => this.#campaign.candidates,
      handOver: async (to: NodeId) => {
        if (this.term?.has('run', 'result') === true)
          throw new ElectorError('HAND_OVER_REFUSED', 'its job is running');
        return this.handOver(`${to} has a higher priority`, planned, to);
      },
    };
    void handOverToPreferred(candidacy, this.#options.preemptDelayMs, this.#options);
  }

  // Herald does not call the next three. They stay because released builds had them.

  /** @internal Applies a pause or its end. */
  reconsider(manner: Manner = planned): Promise<void> {
    return applyPause(this.#campaign, this.#options, manner);
  }

  /** @internal Hands over if it leads, and leaves this election for good. */
  leave(manner: Manner): Promise<void> {
    return leave(this.#campaign, manner);
  }

  /** @internal Steps down at once if it leads, and leaves this election for good. Resolves when its key was given back. */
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
}
