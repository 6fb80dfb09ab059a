/**
 * This elector's part in one election: whether it stands, its ticket, and the profile that its key holds. The application changes
 * it through a candidacy, the lease keeper creates its key and gives it back, and it leads when the reconciler has seen that
 * its key is the lowest.
 */
import type { ElectionName, Leader, Random } from '@herald/core';
import { monotonicNowMs } from '@herald/program/clock';
import type { Logger } from '@herald/program/log';
import type { Clock } from '../clock.ts';
import { pace } from '../config.ts';
import { isElectorError } from '../errors.ts';
import type { ElectorError } from '../errors.ts';
import type { Etcd, EtcdKey } from '../etcd/etcd.ts';
import type { History } from '../history/index.ts';
import type { Gossip } from '../gossip.ts';
import { Term } from '../term/term.ts';
import { Changes, Turns } from '../wait.ts';
import { candidateKey, formatProposal, readProposal, toLeader } from './candidate.ts';
import type { Profile } from './candidate.ts';
import type { ElectionView } from './decide.ts';
import { DuplicateDetector } from './duplicate.ts';
import type { CandidateKey, ElectionCache } from './election-cache.ts';
import type { HealthCheck } from './health.ts';
import { Ticket } from './lease.ts';
import type { Lease, OnEnd } from './lease.ts';
import type { PauseKey } from './pause-key.ts';
import { Publisher } from './publisher.ts';

export type CampaignState = 'joining' | 'waiting' | 'leading' | 'paused' | 'refusing' | 'stopped';

/** What all parts of an elector share. */
export interface CampaignOptions {
  /** What all keys of the cluster lie under. */
  readonly clusterPath: string;
  readonly ttlSeconds: number;
  /** How long a planned change waits for work in progress. */
  readonly stopTimeoutMs: number;
  readonly etcd: Etcd;
  readonly history: History;
  readonly pauseKey: PauseKey;
  readonly gossip: Gossip;
  /** If there is one, a campaign stands only after a good answer. */
  readonly health: HealthCheck | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** The loop, as its campaigns see it. */
export interface LoopHandle {
  /** Begins a pass that looks at this election. */
  wake(election: ElectionName): void;
  /** Goes on beside the loop, which reports what fails. */
  inBackground(work: Promise<void>): void;
}

export class Campaign {
  readonly election: ElectionName;
  readonly publisher: Publisher;
  readonly #cache: Pick<ElectionCache, 'of'>;
  readonly #options: CampaignOptions;
  readonly #loop: LoopHandle;
  readonly #duplicates = new DuplicateDetector();
  readonly #changes = new Changes();
  readonly #closing = new AbortController();
  #resumed = new AbortController();
  #isStopped = false;
  #isHealthy: boolean;
  #isMarkedAccepted = false;
  #profile: Profile;
  /** The value that its key has to have. */
  #value: string;
  /** The value that its key had at that revision. Only what etcd holds is published. */
  #stored = { value: '', revision: 0n };
  /** Whom the version of its ticket names. */
  #named: Leader;
  readonly #writes = new Turns();
  #isRepairing = false;
  /** Stays after its end until its key was given back, or etcd did not answer. */
  #ticket: Ticket | undefined;
  #lastTerm: Term | undefined;
  /** The last key that a ticket had. Its epoch is compared with keys of that lease only: etcd may have been restored since. */
  #lastKey: { readonly lease: Lease; readonly epoch: bigint } | undefined;
  /** A ticket whose epoch is on its way to the state folder: it must not lead with one that a crash could make it forget. */
  #unsavedTicket: Ticket | undefined;
  /** Not before this time it stands again. */
  #standAtMs = 0;

  constructor(
    election: ElectionName,
    profile: Profile,
    cache: Pick<ElectionCache, 'of'>,
    options: CampaignOptions,
    loop: LoopHandle,
  ) {
    this.election = election;
    this.publisher = new Publisher(election, profile, options);
    this.#profile = profile;
    this.#value = formatProposal(profile);
    this.#named = toLeader(profile);
    this.#cache = cache;
    this.#options = options;
    this.#loop = loop;
    this.#isHealthy = options.health === undefined;
  }

  get state(): CampaignState {
    const { history, pauseKey } = this.#options;
    if (this.#isStopped) return 'stopped';
    if (history.refusal !== undefined) return 'refusing';
    // Not before its key was given back.
    if (pauseKey.isSet && this.#ticket === undefined) return 'paused';
    const phase = this.ticket?.phase;
    return phase === 'leading' || phase === 'waiting' ? phase : 'joining';
  }

  /** Its present ticket: a deadline that has passed ends it here and now. */
  get ticket(): Ticket | undefined {
    const ticket = this.#ticket;
    return ticket?.lease.isHeld() === true && ticket.phase !== 'ended' ? ticket : undefined;
  }

  /** Its latest leadership, which may be over. */
  get lastTerm(): Term | undefined {
    return this.#lastTerm;
  }

  /** Its present leadership, also while that is handed over. */
  get term(): Term | undefined {
    return this.#lastTerm?.held.isLeader() === true ? this.#lastTerm : undefined;
  }

  /** Its present leadership, while new work may begin. */
  get openTerm(): Term | undefined {
    return this.#lastTerm?.open.isLeader() === true ? this.#lastTerm : undefined;
  }

  /** Each leadership, until the campaign has stopped or `signal` aborts. */
  async *terms(signal?: AbortSignal): AsyncGenerator<Term, void, undefined> {
    let last: Term | undefined;
    while (signal?.aborted !== true) {
      const term = this.openTerm;
      if (term !== undefined && term !== last) {
        last = term;
        yield term;
      } else if (this.#isStopped) {
        return;
      } else {
        await this.changed(signal);
      }
    }
  }

  get profile(): Profile {
    return this.#profile;
  }

  /** All candidates that are known, the leader first. */
  get candidates(): readonly CandidateKey[] {
    return this.#cache.of(this.election).candidates;
  }

  /** Another elector that stands with the id or the address of this one, by mistake. */
  get duplicate(): Leader | undefined {
    return this.#duplicates.find(this.#options.clock.nowMs(), this.#ticket?.lease.ttlMs);
  }

  /** Aborts when it is closed. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** Aborts at the next `resume`. */
  get resumed(): AbortSignal {
    return this.#resumed.signal;
  }

  /** Withdraws the hand-overs that a pause has asked for. */
  resume(): void {
    this.#resumed.abort();
    this.#resumed = new AbortController();
  }

  /** Resolves at the next change of the state. */
  changed(signal?: AbortSignal): Promise<void> {
    return this.#changes.next(signal);
  }

  /** Resolves when the key of a ticket that has ended was given back, or etcd did not answer. */
  async untilLeft(ticket: Ticket): Promise<void> {
    while (this.#ticket === ticket) await this.#changes.next();
  }

  /**
   * Changes what its key holds: at once if there is one, else with the next one. If etcd does not take it now, this rejects,
   * and the next renewal writes it.
   *
   * @throws ElectorError
   */
  async proclaim(profile: Profile): Promise<void> {
    this.#profile = profile;
    this.#value = formatProposal(profile, this.#isMarkedAccepted);
    await this.#writeProfile();
  }

  /** Applies a pause, and its end. */
  reconsider(): void {
    if (this.#options.pauseKey.isSet) this.#ticket?.end('paused');
    this.#changes.notify();
    this.#loop.wake(this.election);
  }

  /** @param problem Why its service cannot lead. It stays out of the election until there is none. */
  setHealth(problem: ElectorError | undefined): void {
    // A hand-over goes on, because a service that stops closes its port before its work has ended.
    const isHandingOver = this.term?.isHandingOver === true;
    const wasHealthy = this.#isHealthy;
    this.#isHealthy = problem === undefined;
    if (problem !== undefined && !isHandingOver) this.#ticket?.end('unhealthy', problem.message);
    if (problem === undefined && !wasHealthy) this.#loop.wake(this.election);
  }

  /** Steps down if it leads, and leaves the election for good. Resolves when its key was given back, or etcd did not answer. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#ticket?.end('closing');
    this.#loop.wake(this.election);
    while (!this.#isStopped) await this.#changes.next();
  }

  // What follows is for the loop and what belongs to it.

  /** When it wants a key; Infinity: it has one, or must not. */
  get nextTicketAtMs(): number {
    const mayStand = this.#isHealthy && !this.#closing.signal.aborted;
    const hasKey = this.#ticket !== undefined && this.#ticket.phase !== 'entering';
    return mayStand && !hasKey ? this.#standAtMs : Infinity;
  }

  /** Begins a ticket on the lease. @returns the key to create, which may be there already */
  startTicket(lease: Lease): Pick<EtcdKey, 'key' | 'leaseId' | 'value'> {
    if (this.#ticket === undefined) this.#named = toLeader(this.#profile);
    this.#ticket ??= new Ticket(lease, this.#onEnd);
    return { key: this.#keyOn(lease), leaseId: lease.id, value: this.#value };
  }

  /**
   * Whether a key on its lease is that of its present ticket. A creation that was given up for lost can reach etcd late; and a
   * key that was of an earlier ticket is never of another one, since its revision is the token.
   */
  isOfTicket({ createRevision }: EtcdKey): boolean {
    const { ticket } = this;
    if (ticket?.phase !== 'entering') return ticket?.epoch === createRevision;
    return this.#lastKey?.lease !== ticket.lease || createRevision > this.#lastKey.epoch;
  }

  /** The first read that shows its key gives its ticket an epoch. Later ones show what the key holds. */
  findOwnKey({ candidates, lineage }: Pick<ElectionView, 'candidates' | 'lineage'>): void {
    const { ticket } = this;
    const { clock } = this.#options;
    this.#duplicates.update(candidates, this.#profile, this.#ticket?.lease.id, clock.nowMs());
    if (ticket === undefined) return;
    const key = candidates.find(
      (each) => each.leaseId === ticket.lease.id && this.isOfTicket(each),
    );
    if (key === undefined) return;
    if (ticket.phase === 'entering') this.#enter(ticket, lineage, key);
    this.#noteStored(ticket, key.value, key.modRevision);
    this.repairProfile();
  }

  /** Its key is the lowest. So it leads, unless its lease has run out or its epoch is not saved yet. */
  lead(): void {
    const { ticket } = this;
    if (ticket?.phase !== 'waiting' || ticket === this.#unsavedTicket || !ticket.lead()) return;
    const { clock, stopTimeoutMs } = this.#options;
    const logger = this.#options.logger.child({ election: this.election });
    this.#lastTerm = new Term(ticket, { clock, logger, stopTimeoutMs });
    this.#log('leadership started', ticket);
    this.publishRenewal();
    this.#changes.notify();
  }

  /** Publishes that it leads on, if it does. */
  publishRenewal(): void {
    const ticket = this.#ticket;
    if (ticket?.isLeader() !== true) return;
    this.publisher.renew(ticket.version, this.#named, ticket.lease.validityMs());
  }

  /** Adds to its key, and to all later ones, that other members accept this elector. */
  markAccepted(): void {
    this.#isMarkedAccepted = true;
    this.#value = formatProposal(this.#profile, true);
    this.repairProfile();
  }

  /** Writes its profile again if its key holds something else: a write failed, or one that was given up arrived late. */
  repairProfile(): void {
    if (this.#isRepairing || !this.#isProfileDue) return;
    this.#isRepairing = true;
    this.#loop.inBackground(this.#writeProfile().finally(() => (this.#isRepairing = false)));
  }

  /** Whether its ticket is over, or it leaves for good, and its key has to be given back first. */
  get isLeaving(): boolean {
    return this.#ticket?.phase === 'ended' || (this.#closing.signal.aborted && !this.#isStopped);
  }

  /** @param isReleased False: etcd did not take its key back, which lives until the lease ends. */
  leave(isReleased: boolean): void {
    const ticket = this.#ticket;
    if (ticket !== undefined) {
      // No successor can lead yet, but no caller shall be sent here either.
      if (!isReleased) this.publisher.retract(ticket.version);
      // Alone in the election, one that stepped down would lead again at once.
      const isAlone = this.candidates.every(
        ({ createRevision }) => createRevision === ticket.epoch,
      );
      const isHeldBack = ticket.ending === 'stepped-down' && isAlone;
      const delayMs = isHeldBack ? pace.holdBackMs(ticket.lease.ttlMs) : pace.rejoinMs;
      this.#standAtMs = this.#options.clock.nowMs() + delayMs;
    }
    this.#ticket = undefined;
    this.#isStopped = this.#closing.signal.aborted;
    this.#changes.notify();
  }

  #enter(ticket: Ticket, lineage: number, { createRevision }: EtcdKey): void {
    ticket.enter(lineage, { createRevision, modRevision: createRevision });
    this.#stored = { value: '', revision: 0n };
    this.#lastKey = { lease: ticket.lease, epoch: createRevision };
    this.#changes.notify();
    const saving = this.#options.history.remember(createRevision);
    if (saving !== undefined) this.#loop.inBackground(this.#untilSaved(ticket, saving));
  }

  get #isProfileDue(): boolean {
    return (this.ticket?.epoch ?? 0n) !== 0n && this.#value !== this.#stored.value;
  }

  /**
   * Writes its latest profile into its key, if there is one that does not hold it yet. Writes take turns, because etcd may
   * apply concurrent ones in any order.
   *
   * @throws ElectorError when etcd does not take it
   */
  #writeProfile(): Promise<void> {
    return this.#writes.take(async () => {
      const { ticket } = this;
      const value = this.#value;
      if (ticket === undefined || !this.#isProfileDue) return;
      try {
        const revision = await this.#options.etcd.change(
          this.#keyOn(ticket.lease),
          ticket.epoch,
          value,
        );
        if (ticket !== this.ticket) return;
        this.#noteStored(ticket, value, revision);
      } catch (error) {
        if (isElectorError(error, 'FENCED')) ticket.end('key-lost');
        throw error;
      }
      this.publishRenewal();
    });
  }

  #noteStored(ticket: Ticket, value: string, revision: bigint): void {
    if (revision <= this.#stored.revision) return;
    this.#stored = { value, revision };
    const { kind, leader } = readProposal(value, ticket.lease.id);
    // What others have written into its key is not signed: the next renewal replaces it.
    if (kind === 'foreign' || leader.id !== this.#profile.id) return;
    this.#named = leader;
    ticket.changed(revision);
  }

  /** If the folder cannot be written, it leads all the same, and the log says so. */
  async #untilSaved(ticket: Ticket, saving: Promise<void>): Promise<void> {
    this.#unsavedTicket = ticket;
    await saving;
    if (this.#unsavedTicket === ticket) this.#unsavedTicket = undefined;
    this.#loop.wake(this.election);
  }

  readonly #onEnd: OnEnd = (ticket, reason, before) => {
    if (before === 'leading') this.#log('leadership ended', ticket, reason);
    this.#changes.notify();
    this.#loop.wake(this.election);
  };

  /** The lab reads these lines. It led no longer than `leaderUntilMs`, however late a paused process logs it. */
  #log(text: string, { epoch, lease, lineage }: Ticket, reason?: string): void {
    const fields = { lineage, epoch, leaderUntilMs: lease.untilMs, reason };
    const { election } = this;
    this.#options.logger.info({ election, ...fields, monotonicMs: monotonicNowMs() }, text);
  }

  #keyOn({ id }: Lease): string {
    return candidateKey(this.#options.clusterPath, this.election, id);
  }
}
