/**
 * The lease of an elector, and its tickets. A ticket is one attempt to lead, and there is one per
 * election, each with a key in etcd that is attached to the lease. A ticket lasts until the lease's
 * deadline, unless it is ended earlier. An ended ticket never comes back.
 *
 *     entering ──key is there──▶ waiting ──lowest key──▶ leading
 *         └─────────────────────────┴───────────────────────┴──▶ ended
 *
 * `isLeader()` reads the clock on every call. So its answer is correct even if a timer fires late
 * because the process was paused.
 *
 * Rule P1.1: `isLeader()` compares its deadline with the clock when it is called. No timer has to fire first. The
 * deadline is the time when the renewal was sent, plus the granted TTL, minus a margin. All leaderships of a process
 * share one lease, so all of them end if it is lost.
 */
import { assert } from '@herald/core';
import type { Version } from '@herald/core';
import type { Clock } from '../time/clock.ts';
import { pace } from '../config.ts';
import { ElectorError } from '../errors.ts';
import type { EtcdKey, GrantedLease } from '../etcd/etcd.ts';
import type { Cause, CauseCode } from './cause.ts';

type Wording = readonly [text: string, code: CauseCode, detail?: string];

/**
 * Why a ticket (an attempt to lead) ended: its wording in the log, its cause in the history, and a detail if that
 * cause stands for several endings.
 */
const endings = {
  deadline: ['own deadline passed without a renewal', 'etcd-unreachable'],
  'lease-lost': ['etcd no longer knows the lease', 'revoked', 'the lease was gone'],
  'key-lost': ['the key is gone from etcd', 'revoked', "the leader's key was gone"],
  'key-stays': [
    'the lease was given up because deleting old keys kept failing',
    'etcd-refused',
    'old keys could not be deleted, so the leader gave up its lease',
  ],
  'set-aside': [
    'etcd refuses this election',
    'etcd-refused',
    "the election's keys could not be read or written",
  ],
  'history-lost': ["etcd's history was lost", 'etcd-restored'],
  'lineage-raised': ['the lineage was raised', 'etcd-restored'],
  succeeded: ['a successor leads', 'revoked', 'a successor was already leading'],
  unhealthy: ['unhealthy', 'failed-check'],
  'stepped-down': ['stepped down', 'step-down'],
  paused: ['the elector is paused', 'pause'],
  refused: ['the cluster refuses the elector', 'cluster-refused'],
  closing: ['the elector is closing', 'shutdown'],
} as const satisfies Readonly<Record<string, Wording>>;

export type Ending = keyof typeof endings;

export type Phase = 'entering' | 'waiting' | 'leading' | 'ended';

/** The TTL that etcd granted in a renewal, and when the request was sent. */
export interface Renewal {
  readonly sentAtMs: number;
  readonly ttlMs: number;
}

export class Lease {
  readonly id: bigint;
  /** The TTL that etcd granted. */
  readonly ttlMs: number;
  readonly clock: Clock;
  /** Why this lease is not being renewed. Its renewer knows that. */
  whyLate = (): Cause => ({ code: 'etcd-unreachable' });
  readonly #tickets = new Set<Ticket>();
  readonly #ended = new AbortController();
  #ending: Ending | undefined;
  #renewedAtMs = -Infinity;
  #endsAtMs = -Infinity;
  #untilMs = -Infinity;
  #cancelTimer = (): void => undefined;

  /** @param sentAtMs When the lease was asked for. */
  constructor({ leaseId, ttlMs }: GrantedLease, sentAtMs: number, clock: Clock) {
    this.id = leaseId;
    this.ttlMs = ttlMs;
    this.clock = clock;
    this.#extend({ sentAtMs, ttlMs });
    this.#armTimer();
  }

  /** The tickets that have not ended. */
  get tickets(): ReadonlySet<Ticket> {
    return this.#tickets;
  }

  /**
   * The deadline on this clock: the end of the lease minus a margin. The end is counted from when
   * the renewal was sent. etcd starts counting later, so a successor begins after this deadline.
   */
  get untilMs(): number {
    return this.#untilMs;
  }

  /** When the newest successful renewal, or the grant, was sent. */
  get renewedAtMs(): number {
    return this.#renewedAtMs;
  }

  get ending(): Ending | undefined {
    return this.#ending;
  }

  /** Aborts when the lease ends. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** Whether the lease is still valid. If the deadline has passed, this call ends the lease. */
  isHeld(): boolean {
    if (this.#ending !== undefined) return false;
    if (this.clock.nowMs() < this.#untilMs) return true;
    this.end('deadline');
    return false;
  }

  /**
   * How much longer this elector may rely on the lease without another renewal, in milliseconds.
   */
  remainingMs(): number {
    return this.isHeld() ? Math.max(0, this.#untilMs - this.clock.nowMs()) : 0;
  }

  /**
   * How long the lease can still last in etcd, in milliseconds. Other members may name the lease's
   * holder as the leader for that long.
   */
  validityMs(): number {
    return Math.max(0, this.#endsAtMs - this.clock.nowMs());
  }

  /**
   * @returns false if the renewal came too late, because `isLeader()` may already have returned
   *   false
   */
  renewed(renewal: Renewal): boolean {
    if (!this.isHeld()) return false;
    this.#extend(renewal);
    return true;
  }

  /** Ends the lease and all its tickets synchronously. */
  end(ending: Ending): void {
    if (this.#ending !== undefined) return;
    this.#ending = ending;
    this.#ended.abort(ending);
    this.#cancelTimer();
    for (const ticket of [...this.#tickets]) ticket.end(ending);
  }

  /** Called by the constructor of `Ticket`. */
  add(ticket: Ticket): void {
    assert(this.#ending === undefined, 'a ticket needs a lease that is held');
    this.#tickets.add(ticket);
  }

  remove(ticket: Ticket): void {
    this.#tickets.delete(ticket);
  }

  #extend({ sentAtMs, ttlMs }: Renewal): void {
    this.#renewedAtMs = Math.max(this.#renewedAtMs, sentAtMs);
    this.#endsAtMs = Math.max(this.#endsAtMs, sentAtMs + ttlMs);
    this.#untilMs = Math.max(this.#untilMs, sentAtMs + ttlMs - pace.marginMs(ttlMs));
  }

  /** Ends the lease at its deadline even if `isHeld` is not called, so that signals abort in time. */
  #armTimer(): void {
    const delayMs = Math.max(1, Math.ceil(this.remainingMs()));
    this.#cancelTimer = this.clock.after(delayMs, () => {
      if (this.isHeld()) this.#armTimer();
    });
  }
}

/** Called once, synchronously from `Ticket.end`. */
export type OnEnd = (ticket: Ticket, reason: string, before: Phase) => void;

/** One attempt to lead an election. */
export class Ticket {
  readonly lease: Lease;
  readonly #onEnd: OnEnd;
  readonly #ended = new AbortController();
  #phase: Phase = 'entering';
  #ending: Ending | undefined;
  #cause: Cause | undefined;
  #version: Version = { lineage: 0, epoch: 0n, sequence: 0n, renewal: 0 };
  #leadsSinceMs = Infinity;

  constructor(lease: Lease, onEnd: OnEnd) {
    this.lease = lease;
    this.#onEnd = onEnd;
    lease.add(this);
  }

  get phase(): Phase {
    return this.#phase;
  }

  get ending(): Ending | undefined {
    return this.#ending;
  }

  /** Undefined until the ticket has ended. */
  get cause(): Cause | undefined {
    return this.#cause;
  }

  /** Create revision of the key; 0 before it is known. */
  get epoch(): bigint {
    return this.#version.epoch;
  }

  /** The history of etcd that the key was created in. */
  get lineage(): number {
    return this.#version.lineage;
  }

  /** The version of the record that names this ticket's elector as the leader, without renewals. */
  get version(): Version {
    return this.#version;
  }

  /** Aborts when the ticket ends, with an `ElectorError` that gives the reason. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /**
   * Whether this ticket leads at this moment, including during a hand-over (`term.ts`). Once this
   * has changed from true to false, it stays false.
   */
  isLeader(): boolean {
    return this.#phase === 'leading' && this.lease.isHeld();
  }

  /** How long this ticket has led, in milliseconds; 0 if it has not begun to lead. */
  ledForMs(): number {
    return Math.max(0, this.lease.clock.nowMs() - this.#leadsSinceMs);
  }

  /** Records that this ticket's key now exists in etcd, and the lineage that it was created in. */
  enter(
    lineage: number,
    {
      createRevision: epoch,
      modRevision: sequence,
    }: Pick<EtcdKey, 'createRevision' | 'modRevision'>,
  ): void {
    assert(this.#phase === 'entering', 'it enters once');
    this.#phase = 'waiting';
    this.#version = { lineage, epoch, sequence, renewal: 0 };
  }

  /**
   * Called when a linearizable read shows that the key is the lowest. Returns false if the lease
   * has expired by then.
   */
  lead(): boolean {
    if (this.#phase !== 'waiting' || !this.lease.isHeld()) return false;
    this.#phase = 'leading';
    this.#leadsSinceMs = this.lease.clock.nowMs();
    return true;
  }

  /** Records the revision at which the key's value was changed. */
  changed(sequence: bigint): void {
    if (sequence > this.#version.sequence) this.#version = { ...this.#version, sequence };
  }

  /** Ends the ticket and its leadership synchronously. Later calls have no effect. */
  end(ending: Ending, detail = '', cause?: Cause): void {
    if (this.#phase === 'ended') return;
    const before = this.#phase;
    this.#phase = 'ended';
    this.#ending = ending;
    this.#cause = cause ?? this.#causeOf(ending, detail);
    this.lease.remove(this);
    this.#ended.abort(this.endError(ending, detail));
    this.#onEnd(this, describeEnding(ending, detail), before);
  }

  /** The reason with which signals abort. */
  endError(ending: Ending, detail = ''): ElectorError {
    const message = `epoch ${this.epoch} ended: ${describeEnding(ending, detail)}`;
    return new ElectorError('LEADERSHIP_ENDED', message);
  }

  #causeOf(ending: Ending, detail: string): Cause {
    if (ending === 'deadline') return this.lease.whyLate();
    const [, code, fixed]: Wording = endings[ending];
    return { code, detail: fixed ?? detail };
  }
}

function describeEnding(ending: Ending, detail: string): string {
  const [text] = endings[ending];
  return detail === '' ? text : `${text}: ${detail}`;
}
