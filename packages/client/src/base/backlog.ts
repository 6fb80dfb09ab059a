/**
 * Paces the calls that have waited for a leader. Sent in one turn, thousands would each open a connection, or flood
 * one HTTP/2 session until Node closes it.
 *
 * So they leave in the order in which they began, and only a few are out at a time, unless calls turn out to be slow
 * (P5.15). New calls overtake them, unless they are so many that the backlog could starve.
 */
import type { CancelTimer, Clock } from '@herald/wire/clock';

/** If no call ends for this long, the calls are slow, so half as many again may be out. */
const silenceMs = 20;
/** A process that is too busy to check in time has not read its answers either. A new connection takes this many turns for one. */
const busyChecksMax = 4;
/** A call that is out for longer no longer counts, so that slow calls and streams do not hold back quick ones. */
const slowMs = 250;
/**
 * Limits a silent leader to 2,000 calls a second, because it may only be busy. If it answered many thousands in one turn, Node would
 * close its HTTP/2 session.
 */
const widthMax = 500;

/** When new calls queue behind the backlog. Otherwise they would use up a busy caller or leader, until its calls reach their deadlines. */
const queueing = {
  /** Calls that began within a shorter time are a batch, which may take much longer than any new call can wait. */
  gapMsMin: 1_000,
  /** A backlog that is gone by then holds no call. */
  fromMs: 250,
  /** A backlog that is still there by then may never end. */
  untilMs: 10_000,
  /** If this many calls give up before their turn, the queue is too long, so the new calls in it go first. */
  givenUpMax: 32,
  /** If no call has ended for this long, they are slow, and the backlog only waits for its pace. */
  answeredWithinMs: 1_000,
  /** A backlog that grows to this multiple of its length is paced below the rate of new calls. */
  growthMax: 1.5,
  /** New calls overtake while fewer than this are out, so those that are answered at once never queue. */
  overtakersMax: 32,
  /** A call with no more time than this would only fail in the queue. */
  limitMsMin: 2_000,
} as const;

/** Work that takes its turn in another backlog, as a stub's retry does in that of its channel. */
export const pacedElsewhere = new WeakSet<object>();

/** A call's place in the backlog. Dispose of it when the call has been answered, or has ended. */
export interface Place extends Disposable {
  /** Resolves when the call may be sent, or the place has been given up. */
  readonly turn: Promise<void>;
}

interface Entry {
  /** Decides the order. */
  beganMs: number;
  readonly isNew: boolean;
  readonly number: number;
  readonly admit: () => void;
  state: 'waiting' | 'admitted' | 'gone';
}

/** The first check since the backlog was empty, or the leader changed. */
interface FirstCheck {
  readonly atMs: number;
  readonly length: number;
  /** The time between the starts of its first and its last call. */
  readonly gapMs: number;
}

export interface BacklogOptions {
  readonly clock: Clock;
  /** Resolves after all that is due in this turn of the event loop. */
  readonly endOfTurn: () => Promise<void>;
  /** How many quick calls are out at a time. */
  readonly width: number;
}

export class Backlog {
  readonly #options: BacklogOptions;
  /** The next call is the last. */
  readonly #waiting: Entry[] = [];
  /** When each call was sent, in that order. */
  readonly #out = new Map<Entry, number>();
  #width: number;
  #entered = 0;
  #isSorted = true;
  #isAdmitting = false;
  #hasAnswer = false;
  #silentChecks = 0;
  /** When the newest call that has ended was sent, and how long it took. */
  #newestEnded = { sentMs: -Infinity, tookMs: 0 };
  #cancelCheck: CancelTimer | undefined;
  #first: FirstCheck | undefined;
  #givenUp = 0;
  #isQueueing = false;
  /** When each new call that is out has overtaken, in that order. */
  readonly #overtaking = new Map<Entry, number>();

  constructor(options: BacklogOptions) {
    this.#options = options;
    this.#width = options.width;
  }

  /** Whether a call that has not waited, and has this much time, has to enter too. */
  takesNewCall(leftMs: number): boolean {
    return this.#isQueueing && leftMs > queueing.limitMsMin;
  }

  /**
   * @param beganMs When the call began, by the backlog's clock.
   * @param isNew Whether it has not waited, so that it may overtake.
   */
  enter(beganMs: number, isNew = false): Place {
    // eslint-disable-next-line @typescript-eslint/no-invalid-void-type -- the promise has no value
    const { promise: turn, resolve: admit } = Promise.withResolvers<void>();
    const entry: Entry = { beganMs, isNew, number: this.#entered++, admit, state: 'waiting' };
    if (isNew && this.#overtaking.size < queueing.overtakersMax) {
      this.#overtaking.set(entry, beganMs);
      entry.state = 'admitted';
      admit();
    } else {
      this.#waiting.push(entry);
      this.#isSorted = false;
      void this.#admitAtEndOfTurn();
    }
    return { turn, [Symbol.dispose]: () => this.#leave(entry) };
  }

  /** Starts narrow again, because the silence of a former leader says nothing about its successor. */
  restart(): void {
    this.#width = this.#options.width;
    this.#out.clear();
    this.#first = undefined;
    this.#givenUp = 0;
    this.#isQueueing = false;
    this.#overtaking.clear();
  }

  #leave(entry: Entry): void {
    if (entry.state === 'waiting' && ++this.#givenUp === queueing.givenUpMax)
      this.#putNewCallsFirst();
    entry.state = 'gone';
    entry.admit();
    this.#overtaking.delete(entry);
    const sentMs = this.#out.get(entry);
    if (sentMs === undefined) return;
    this.#out.delete(entry);
    if (sentMs > this.#newestEnded.sentMs)
      this.#newestEnded = { sentMs, tookMs: this.#options.clock.nowMs() - sentMs };
    this.#hasAnswer = true;
    void this.#admitAtEndOfTurn();
  }

  #putNewCallsFirst(): void {
    this.#isQueueing = false;
    for (const entry of this.#waiting) if (entry.isNew) entry.beganMs = -Number.MAX_VALUE;
    this.#isSorted = false;
  }

  /** By the end of the turn, all calls that the news has woken have entered, and answered connections are free. */
  async #admitAtEndOfTurn(): Promise<void> {
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    await this.#options.endOfTurn();
    this.#isAdmitting = false;

    const { clock } = this.#options;
    const waiting = this.#waiting;
    if (!this.#isSorted) waiting.sort((a, b) => b.beganMs - a.beganMs || b.number - a.number);
    this.#isSorted = true;
    const nowMs = clock.nowMs();
    while (this.#out.size < Math.min(this.#width, widthMax)) {
      const next = waiting.pop();
      if (next === undefined) break;
      if (next.state === 'gone') continue;
      next.state = 'admitted';
      this.#out.set(next, nowMs);
      next.admit();
    }
    if (waiting.length > 0)
      this.#cancelCheck ??= clock.startTimer(silenceMs, () => this.#check(nowMs));
    else this.#finish();
  }

  /**
   * Makes room if the calls that are out are slow. A call that a later one has overtaken is in no queue, so another
   * replaces it. Two do if the later one took less than half as long, which it cannot behind a long queue for a pool.
   */
  #check(sinceMs: number): void {
    this.#cancelCheck = undefined;
    const nowMs = this.#options.clock.nowMs();
    const isBusy = nowMs - sinceMs > 2 * silenceMs;
    this.#silentChecks = this.#hasAnswer ? 0 : this.#silentChecks + 1;
    if (this.#silentChecks >= (isBusy ? busyChecksMax : 1)) {
      this.#width = Math.ceil(1.5 * this.#width);
      this.#silentChecks = 0;
    }
    this.#hasAnswer = false;
    this.#first ??= this.#measure(nowMs);
    this.#isQueueing = this.#couldStarve(this.#first, nowMs);
    for (const [entry, sentMs] of this.#overtaking)
      if (sentMs < nowMs - slowMs) this.#overtaking.delete(entry);
    const overtakenBeforeMs = Math.min(this.#newestEnded.sentMs, nowMs - 2 * silenceMs);
    for (const [entry, sentMs] of this.#out) {
      const isOvertaken = sentMs < overtakenBeforeMs;
      if (!isOvertaken && sentMs >= nowMs - slowMs) break;
      this.#out.delete(entry);
      if (isOvertaken && !isBusy && nowMs - sentMs > 2 * this.#newestEnded.tookMs) this.#width++;
    }
    void this.#admitAtEndOfTurn();
  }

  #measure(atMs: number): FirstCheck {
    const { length } = this.#waiting;
    // Calls that have entered since the last sort stand at the end, so the oldest has to be searched for.
    const oldestMs = this.#waiting.reduce((ms, { beganMs }) => Math.min(ms, beganMs), Infinity);
    return { atMs, length, gapMs: (this.#waiting[0]?.beganMs ?? oldestMs) - oldestMs };
  }

  #couldStarve(first: FirstCheck, nowMs: number): boolean {
    const ageMs = nowMs - first.atMs;
    const { sentMs, tookMs } = this.#newestEnded;
    return (
      first.gapMs >= queueing.gapMsMin &&
      ageMs >= queueing.fromMs &&
      ageMs < queueing.untilMs &&
      this.#givenUp < queueing.givenUpMax &&
      nowMs < sentMs + tookMs + queueing.answeredWithinMs &&
      this.#waiting.length < queueing.growthMax * first.length
    );
  }

  #finish(): void {
    this.#cancelCheck?.();
    this.#cancelCheck = undefined;
    this.#hasAnswer = false;
    this.restart();
  }
}
