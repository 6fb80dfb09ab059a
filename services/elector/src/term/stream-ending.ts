/**
 * Decides when the response streams of a leadership are cut, in any protocol. Handlers may say
 * goodbye through a promise, so nothing reports when they are done. A stream therefore counts as
 * done after a round in which it has not written. Neither the hand-over nor the cut waits for a reader.
 *
 *     first signal ──▶ rounds ──▶ last signal ──▶ rounds ──▶ cut ──▶ the key goes
 *
 * The first signal is that of `Term.open`, and the last that of `Term.held`. Handlers say goodbye at
 * either. While other work delays the last signal, a stream is cut as soon as it is done, because
 * that work may be waiting for it. Input brings the last signal forward, because it would be lost
 * during the rounds.
 *
 * Rule P12.7: In a planned change a stream is cut after the signal's listeners have run and their
 * writes were handed to the system, and before the key goes. From the first signal on its handler
 * receives nothing. Any other end of a leadership cuts it at once.
 */
import { promisify } from 'node:util';
import { deflate } from 'node:zlib';
import { afterRealMs } from '../time/real-timers.ts';
import { Changes } from '../time/wait.ts';

export interface ResponseStream {
  /**
   * Keeps incoming messages from the handler, and makes its late writes harmless.
   *
   * @param onInput To be called for input that is lost unless `stopSender` follows.
   */
  mute(onInput: () => void): void;
  /** Called before the listeners of each signal. */
  expectGoodbye?(): void;
  /** Makes the caller stop sending. Later writes are dropped. */
  stopSender?(): void;
  /** A number that changes whenever the stream writes. */
  written(): number;
  /** Whether its writes may be waiting for the thread pool. */
  isCompressed?(): boolean;
  /**
   * Ends the stream so that it looks broken, without waiting for its reader.
   *
   * @param isNew It has begun only after the leadership's end.
   */
  cut(isNew?: boolean): void;
  /** Like `cut`, but takes care that what was written since `mute` can still arrive. */
  cutGently?(): void;
}

const roundMs = 50;

/** Bounds the wait for a thread pool that stays busy. */
const roundsMax = 100;

/** A compressed goodbye queues for the thread pool this often: to be written, flushed and ended. */
const poolPasses = 3;

/** A stream that writes in more rounds than these is not saying goodbye, so it delays nothing. */
const roundsPerStream = 3;

interface Progress {
  written: number;
  rounds: number;
  isDone: boolean;
  /** Whether the thread pool has passed on all that the stream was given before its last write. */
  isFlushed: boolean;
}

export class Streams {
  readonly #open = new Map<ResponseStream, Progress>();
  readonly #emptied = new Changes();
  #stage: 'open' | 'dismissed' | 'awaited' | 'cut' = 'open';
  /** Set while the last signal waits only for the rounds. */
  #lastSignal: (() => void) | undefined;
  #cancelRound: (() => void) | undefined;
  #rounds = 0;
  /** The compressed streams that the present probe of the thread pool will show to be flushed. */
  #probed: Set<Progress> | undefined;

  get isEmpty(): boolean {
    return this.#open.size === 0;
  }

  /** @returns a function that unregisters the stream */
  add(stream: ResponseStream): () => void {
    if (this.#stage === 'cut') {
      stream.cut(true);
    } else {
      const progress = { written: 0, rounds: 0, isDone: false, isFlushed: false };
      this.#open.set(stream, progress);
      if (this.#stage !== 'open') this.#dismiss(stream, progress);
    }
    return () => this.#delete(stream);
  }

  /** Begins the rounds. Call it right before the first signal aborts. */
  dismiss(): void {
    if (this.#stage !== 'open') return;
    this.#stage = 'dismissed';
    for (const [stream, progress] of this.#open) this.#dismiss(stream, progress);
  }

  /**
   * Resolves when no stream is left. Call it when all other work has ended.
   *
   * @param lastSignal Aborts the last signal. It is not called if the streams end by themselves.
   * @param late Ends the rounds.
   */
  async end(lastSignal: () => void, late: AbortSignal): Promise<void> {
    if (this.#stage === 'dismissed') {
      this.#stage = 'awaited';
      this.#lastSignal = lastSignal;
    }
    if (!this.isEmpty) await this.#emptied.next(late);
    if (this.isEmpty) return;
    this.#giveLastSignal();
    // Node hands the listeners' writes to the system only after they have returned.
    await new Promise<void>((resolve) => afterRealMs(0, resolve));
    this.#cutAll(cutGently);
  }

  /** Like `cut`, but the listeners of a last signal that is due run first. */
  skipRounds(): void {
    this.#giveLastSignal();
    this.cut();
  }

  /** Cuts all streams at once, and also those that begin later. */
  cut(): void {
    this.#cutAll((stream) => stream.cut());
  }

  #cutAll(cut: (stream: ResponseStream) => void): void {
    this.#stage = 'cut';
    for (const stream of this.#open.keys()) {
      this.#delete(stream);
      cut(stream);
    }
  }

  #delete(stream: ResponseStream): void {
    if (!this.#open.delete(stream) || !this.isEmpty) return;
    this.#stopRounds();
    this.#emptied.notify();
  }

  #dismiss(stream: ResponseStream, progress: Progress): void {
    stream.mute(() => {
      this.#giveLastSignal();
      // Only the rounds show when a compressed goodbye has left. Any other is written in this turn.
      if (!isCompressed(stream)) afterRealMs(0, () => stream.stopSender?.());
    });
    this.#expectGoodbye(stream, progress);
  }

  #giveLastSignal(): void {
    const lastSignal = this.#lastSignal;
    if (lastSignal === undefined) return;
    this.#lastSignal = undefined;
    this.#stopRounds();
    for (const [stream, progress] of this.#open) this.#expectGoodbye(stream, progress);
    lastSignal();
  }

  #expectGoodbye(stream: ResponseStream, progress: Progress): void {
    stream.expectGoodbye?.();
    progress.written = stream.written();
    progress.isDone = false;
    this.#awaitFlush(stream, progress);
    // The rounds begin in a later turn, so the time that the listeners take does not count.
    this.#cancelRound ??= afterRealMs(0, () => this.#beginRound());
  }

  #beginRound(): void {
    this.#cancelRound = afterRealMs(roundMs, () => this.#endRound());
  }

  #stopRounds(): void {
    this.#cancelRound?.();
    this.#cancelRound = undefined;
  }

  #endRound(): void {
    const mayWait = ++this.#rounds < roundsMax;
    this.#beginRound();
    for (const [stream, progress] of this.#open) {
      progress.isDone ||= !mayWait || this.#isDone(stream, progress);
      if (!progress.isDone || this.#lastSignal !== undefined) continue;
      this.#delete(stream);
      cutGently(stream);
    }
    if ([...this.#open.values()].every(({ isDone }) => isDone)) this.#giveLastSignal();
    else if (this.#probed === undefined) void this.#probePool();
  }

  #isDone(stream: ResponseStream, progress: Progress): boolean {
    const written = stream.written();
    const hasWritten = written !== progress.written && ++progress.rounds <= roundsPerStream;
    progress.written = written;
    if (hasWritten) this.#awaitFlush(stream, progress);
    return !hasWritten && progress.isFlushed;
  }

  #awaitFlush(stream: ResponseStream, progress: Progress): void {
    progress.isFlushed = !isCompressed(stream);
    this.#probed?.delete(progress);
  }

  /**
   * Sends jobs of our own through the thread pool, which serves its jobs in order. `ws` queues most
   * goodbyes in front of the pool, so this is repeated until no stream has written or closed meanwhile.
   */
  async #probePool(): Promise<void> {
    const probed = new Set([...this.#open.values()].filter(({ isFlushed }) => !isFlushed));
    if (probed.size === 0) return;
    this.#probed = probed;
    let before: string;
    do {
      before = this.#compressedOutput();
      // A probe that fails has passed through the queue too.
      for (let pass = 0; pass < poolPasses; pass++)
        await promisify(deflate)('').catch(() => undefined);
    } while (this.#compressedOutput() !== before);
    for (const progress of probed) progress.isFlushed = true;
    this.#probed = undefined;
  }

  /** Changes when a compressed stream that may be saying goodbye writes or closes. */
  #compressedOutput(): string {
    let [count, written] = [0, 0];
    for (const [stream, { isDone, rounds }] of this.#open) {
      if (isDone || rounds > roundsPerStream || !isCompressed(stream)) continue;
      count++;
      written += stream.written();
    }
    return `${count} ${written}`;
  }
}

function isCompressed(stream: ResponseStream): boolean {
  return stream.isCompressed?.() === true;
}

function cutGently(stream: ResponseStream): void {
  if (stream.cutGently === undefined) stream.cut();
  else stream.cutGently();
}
