/**
 * Copies of one job around an etcd in memory, under virtual time. They are killed, stopped and cut off at random, and their
 * clocks differ. The job is the product's own (`jobs/job.ts`); its election is a sketch: a line of keys with leases, whose
 * first one leads until its own deadline. What happens is noted from outside.
 */
import { parseElectionName, parseNodeId, seededRandom } from '@herald/core';
import type { Random } from '@herald/core';
import { silentLogger } from '@herald/program/embedding';
import { EventQueue } from '@herald/simulator';
import type { Leadership } from '../campaign/leadership.ts';
import { ElectorError } from '../errors.ts';
import { Job } from '../jobs/job.ts';
import type { DueRun } from '../jobs/job.ts';
import type { HeldJob, JobRecord, JobStore, RunResult } from '../jobs/record.ts';
import { Schedule } from '../jobs/schedule.ts';

const ttlMs = 10_000;
const marginMs = 1_000;
const callTimeoutMs = 2_000;

export interface JobWorldOptions {
  readonly seed: number;
  readonly schedule: string;
  readonly retry: boolean;
  /** Clocks are wrong by so much at most, in either direction. */
  readonly clockErrorMs: number;
}

/** A run as it happened. */
export interface WitnessedRun {
  readonly dueMs: number;
  readonly attempt: number;
  readonly fromMs: number;
  untilMs: number;
  isDone: boolean;
}

export class JobWorld {
  readonly options: JobWorldOptions;
  readonly random: Random;
  readonly copies: readonly Copy[];
  readonly etcd = new EtcdSketch(this);
  readonly begun: WitnessedRun[] = [];
  nowMs = 0;
  /** Moments at which a run began while another one went on. */
  overlaps = 0;
  /** Whether code may go on that has waited for this event. */
  isAwaited = false;
  readonly #events = new EventQueue<() => void>();

  constructor(options: JobWorldOptions) {
    this.options = options;
    this.random = seededRandom(options.seed);
    this.copies = ['a', 'b', 'c'].map((name) => new Copy(this, name));
  }

  upTo(ms: number): number {
    return this.random() * ms;
  }

  at(atMs: number, event: () => void): void {
    this.#events.push(atMs, event);
  }

  async runUntil(endMs: number): Promise<void> {
    while (this.#events.nextMs < endMs) {
      const { atMs, event } = this.#events.pop() ?? { atMs: endMs, event: () => undefined };
      this.nowMs = atMs;
      event();
      // Until all that waits for this event has gone on.
      if (this.isAwaited) await new Promise(setImmediate);
      this.isAwaited = false;
    }
    this.nowMs = endMs;
  }

  /** Now and then kills or stops a copy, but never the last one that works. */
  disturb(): void {
    const [copy] = this.copies.filter(() => this.random() < 0.5);
    if (copy?.isAtWork === true && this.copies.filter((each) => each.isAtWork).length > 1) {
      if (this.random() < 0.5) copy.kill();
      else copy.stopFor(this.upTo(60_000));
    }
    this.at(this.nowMs + this.upTo(60_000), () => {
      this.disturb();
    });
  }
}

/** One record, and a line of keys that live as long as their leases. */
class EtcdSketch {
  readonly #world: JobWorld;
  readonly #line = new Map<bigint, { untilMs: number; readonly owner: Copy }>();
  #revision = 1n;
  #held: HeldJob = { record: undefined, revision: 0n };
  /** How each run ended that was ever claimed, by due time and attempt. */
  readonly results = new Map<string, RunResult | undefined>();
  readonly claims: { readonly dueMs: number; readonly attempt: number }[] = [];

  constructor(world: JobWorld) {
    this.#world = world;
  }

  get leader(): bigint | undefined {
    return [...this.#line.keys()][0];
  }

  stand(owner: Copy): bigint {
    const epoch = ++this.#revision;
    this.#line.set(epoch, { owner, untilMs: this.#world.nowMs + ttlMs });
    this.#endInTime(epoch);
    this.#notifyLeader();
    return epoch;
  }

  renew(epoch: bigint): boolean {
    const key = this.#line.get(epoch);
    if (key !== undefined) key.untilMs = this.#world.nowMs + ttlMs;
    return key !== undefined;
  }

  leave(epoch: bigint): void {
    if (this.#line.delete(epoch)) this.#notifyLeader();
  }

  read(): HeldJob {
    return this.#held;
  }

  write(record: JobRecord, readAt: bigint, epoch: bigint): bigint {
    if (!this.#line.has(epoch) || readAt !== this.#held.revision) {
      throw new ElectorError('FENCED', 'somebody else leads, or has written');
    }
    for (const { attempt, dueMs, result } of record.runs) {
      const run = `${dueMs} ${attempt}`;
      if (!this.results.has(run)) this.claims.push({ attempt, dueMs });
      this.results.set(run, result);
    }
    this.#held = { record, revision: ++this.#revision };
    return this.#revision;
  }

  #endInTime(epoch: bigint): void {
    const key = this.#line.get(epoch);
    if (key === undefined) return;
    if (key.untilMs <= this.#world.nowMs) this.leave(epoch);
    else
      this.#world.at(key.untilMs, () => {
        this.#endInTime(epoch);
      });
  }

  #notifyLeader(): void {
    const [first] = this.#line;
    if (first !== undefined) first[1].owner.onElected(first[0]);
  }
}

/** A process with its clock: each life of it begins with nothing but what etcd holds. */
class Copy {
  readonly #world: JobWorld;
  readonly #name: string;
  readonly #clockErrorMs: number;
  readonly #schedule: Schedule;
  #life = 0;
  #isAlive = false;
  #stoppedUntilMs = 0;
  #job: Job | undefined;
  #epoch = 0n;
  /** Of its last leadership: it is told more than once that it leads. */
  #ledEpoch = 0n;
  #deadlineMs = 0;
  #leading = new AbortController();
  #run: WitnessedRun | undefined;

  constructor(world: JobWorld, name: string) {
    const { clockErrorMs, schedule } = world.options;
    this.#world = world;
    this.#schedule = new Schedule(schedule);
    this.#name = name;
    this.#clockErrorMs = Math.round(world.upTo(2 * clockErrorMs) - clockErrorMs);
    world.at(0, () => {
      this.start();
    });
  }

  get isAtWork(): boolean {
    return this.#isAlive && this.#stoppedUntilMs <= this.#world.nowMs;
  }

  start(): void {
    const { random, options } = this.#world;
    this.#life++;
    this.#isAlive = true;
    this.#job = new Job(
      {
        election: parseElectionName('nightly'),
        id: parseNodeId(this.#name),
        schedule: this.#schedule,
        retry: options.retry,
        store: this.#store(),
        clock: { nowMs: () => this.#dayMs(), sleep: (ms, signal) => this.#pause(ms, signal) },
        interlock: { isBusy: false, isEnding: false },
        work: (run) => this.#work(run),
        random,
        logger: silentLogger,
        onEnd: () => undefined,
      },
      { ms: this.#dayMs(), lineage: 0 },
    );
    this.#stand();
  }

  /** Its guardian ends what it had begun. */
  kill(): void {
    this.#life++;
    this.#isAlive = false;
    this.#endRun(false);
    this.#world.at(this.#world.nowMs + this.#world.upTo(90_000), () => {
      this.start();
    });
  }

  stopFor(ms: number): void {
    this.#stoppedUntilMs = this.#world.nowMs + ms;
  }

  /** Its key is the first in line. */
  onElected(epoch: bigint): void {
    this.#later(this.#world.upTo(50), () => {
      if (epoch !== this.#epoch || epoch === this.#ledEpoch || !this.#isHeld()) return;
      this.#ledEpoch = epoch;
      void this.#lead(epoch);
    });
  }

  #dayMs(): number {
    return this.#world.nowMs + this.#clockErrorMs;
  }

  #isHeld(): boolean {
    return this.#deadlineMs > this.#world.nowMs;
  }

  /** Does it in this life, and not while the process is stopped. */
  #later(delayMs: number, act: () => void, life = this.#life): void {
    this.#world.at(this.#world.nowMs + delayMs, () => {
      if (life !== this.#life) return;
      const stoppedMs = this.#stoppedUntilMs - this.#world.nowMs;
      if (stoppedMs > 0) {
        this.#later(stoppedMs, act, life);
        return;
      }
      act();
    });
  }

  /** Some answers are lost, and some questions arrive when nobody waits for an answer any more. */
  #ask<T>(answer: () => T, done: (ask: () => T) => void): void {
    const { random, nowMs } = this.#world;
    const travel = (): number => this.#world.upTo(random() < 0.02 ? 4_000 : 50);
    const [thereMs, backMs] = [travel(), travel()];
    const isLost = thereMs + backMs > callTimeoutMs;
    const lost = (): never => {
      throw new ElectorError('ETCD_TIMEOUT', 'no answer');
    };
    if (isLost)
      this.#later(callTimeoutMs, () => {
        done(lost);
      });
    const life = this.#life;
    this.#world.at(nowMs + thereMs, () => {
      let result: () => T;
      try {
        const value = answer();
        result = () => value;
      } catch (error) {
        result = () => {
          throw error;
        };
      }
      if (!isLost)
        this.#later(
          backMs,
          () => {
            done(result);
          },
          life,
        );
    });
  }

  #store(): JobStore {
    const { etcd } = this.#world;
    const call = async <T>(answer: () => T): Promise<T> => {
      const ask = await new Promise<() => T>((resolve) => {
        this.#ask(answer, (done) => {
          this.#world.isAwaited = true;
          resolve(done);
        });
      });
      return ask();
    };
    return {
      read: () => call(() => etcd.read()),
      write: (record, readAt, { epoch }) => call(() => etcd.write(record, readAt, epoch)),
    };
  }

  #stand(): void {
    const sentMs = this.#world.nowMs;
    this.#leading = new AbortController();
    this.#ask(
      () => this.#world.etcd.stand(this),
      (ask) => {
        try {
          this.#epoch = ask();
        } catch {
          this.#stand();
          return;
        }
        this.#deadlineMs = sentMs + ttlMs - marginMs;
        this.#keepRenewing(this.#epoch);
        if (this.#world.etcd.leader === this.#epoch) this.onElected(this.#epoch);
      },
    );
  }

  #keepRenewing(epoch: bigint): void {
    this.#later(ttlMs / 3, () => {
      if (epoch !== this.#epoch) return;
      const sentMs = this.#world.nowMs;
      this.#ask(
        () => this.#world.etcd.renew(epoch),
        (ask) => {
          if (epoch !== this.#epoch) return;
          let isRenewed = this.#isHeld();
          try {
            isRenewed &&= ask();
            if (isRenewed) this.#deadlineMs = sentMs + ttlMs - marginMs;
          } catch {
            // The deadline is running.
          }
          if (isRenewed) this.#keepRenewing(epoch);
          else this.#leave();
        },
      );
    });
  }

  async #lead(epoch: bigint): Promise<void> {
    const isLeader = (): boolean => epoch === this.#epoch && this.#isHeld();
    const leadership: Leadership = {
      epoch,
      token: { lineage: 0, epoch },
      signal: this.#leading.signal,
      isLeader,
      leadingForMs: () => this.#deadlineMs - this.#world.nowMs,
    };
    await this.#job?.lead(leadership, new AbortController().signal);
    if (epoch === this.#epoch) this.#leave();
  }

  #leave(): void {
    const epoch = this.#epoch;
    this.#epoch = 0n;
    this.#deadlineMs = 0;
    this.#endRun(false);
    this.#world.isAwaited = true;
    this.#leading.abort();
    const { etcd } = this.#world;
    this.#ask(
      () => {
        etcd.leave(epoch);
      },
      () => undefined,
    );
    this.#later(300, () => {
      this.#stand();
    });
  }

  #pause(ms: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        signal.removeEventListener('abort', end);
        this.#world.isAwaited = true;
        resolve();
      };
      signal.addEventListener('abort', end);
      this.#later(ms, end);
    });
  }

  #work({ attempt, due }: DueRun): Promise<void> {
    const { begun, nowMs: fromMs } = this.#world;
    if (begun.slice(-9).some(({ untilMs }) => untilMs === Infinity)) this.#world.overlaps++;
    const run = { dueMs: due.getTime(), attempt, fromMs, untilMs: Infinity, isDone: false };
    begun.push(run);
    this.#run = run;
    this.#guard(run);
    return new Promise((resolve) => {
      const endMs = fromMs + 500 + this.#world.upTo(30_000);
      this.#world.at(endMs, () => {
        if (run === this.#run) this.#endRun(true);
      });
      this.#later(endMs - fromMs, () => {
        this.#world.isAwaited = true;
        resolve();
      });
    });
  }

  /** Ends the run at the deadline of its leader, whether the process is stopped or not. */
  #guard(run: WitnessedRun): void {
    if (run !== this.#run) return;
    if (!this.#isHeld()) this.#endRun(false);
    else
      this.#world.at(this.#deadlineMs, () => {
        this.#guard(run);
      });
  }

  #endRun(isDone: boolean): void {
    if (this.#run === undefined) return;
    Object.assign(this.#run, { isDone, untilMs: this.#world.nowMs });
    this.#run = undefined;
  }
}
