/**
 * Decides when the response streams of a leadership are cut, in any protocol. Handlers may say
 * goodbye through a promise, so nothing reports when they are done. A stream is therefore cut after
 * a round in which it has not written. Neither the hand-over nor the cut waits for a reader.
 *
 * Rule P12.7: In a planned change a stream is cut after the signal's listeners have run and their
 * writes were handed to the system. From the signal on its handler receives nothing. Any other end
 * of a leadership cuts it at once.
 */
import { promisify } from 'node:util';
import { deflate } from 'node:zlib';
import type { Term } from '../term/term.ts';
import type { Work } from '../term/work.ts';

export interface ResponseStream {
  /** Keeps incoming messages from the handler, and makes its late writes harmless. */
  mute(): void;
  /** A number that changes whenever the stream writes. */
  written(): number;
  /** Whether its writes may be waiting for the thread pool. */
  isCompressed?(): boolean;
  /** Ends the stream so that it looks broken, without waiting for its reader. */
  cut(): void;
  /** Like `cut`, but takes care that what was written since `mute` can still arrive. */
  cutGently?(): void;
}

const roundMs = 50;

/** Bounds the wait if the handlers of many compressed streams ignore the signal, and take turns in writing. */
const longestMs = 5_000;

/** A compressed goodbye queues for the thread pool this often: to be written, flushed and ended. */
const poolPasses = 3;

/** A stream that writes in more rounds than these is not saying goodbye, so it delays nothing. */
const roundsPerStream = 3;

interface Progress {
  written: number;
  rounds: number;
}

/** All streams of a leadership share one listener, because Node reports a leak if a signal has more than ten. */
class Streams {
  readonly #open = new Map<ResponseStream, Progress>();
  readonly #signal: AbortSignal;
  readonly #abrupt: AbortSignal;
  readonly #term: Term | undefined;
  #goodbye: Work | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** Whether a compressed stream has been dismissed, or has closed, since the last round. */
  #hasUsedPool = false;
  /** Jobs of our own in the pool's queue, which serves its jobs in order. */
  #probes = 0;

  constructor(signal: AbortSignal, term: Term | undefined) {
    this.#signal = signal;
    this.#abrupt = term?.abrupt ?? signal;
    this.#term = term;
    this.#abrupt.addEventListener('abort', () => {
      for (const stream of this.#takeAll()) stream.cut();
    });
    signal.addEventListener('abort', () => {
      for (const stream of this.#open.keys()) this.#dismiss(stream);
    });
  }

  add(stream: ResponseStream): void {
    if (this.#abrupt.aborted) stream.cut();
    else if (this.#signal.aborted) this.#dismiss(stream);
    else this.#open.set(stream, { written: 0, rounds: 0 });
  }

  delete(stream: ResponseStream): void {
    if (!this.#open.delete(stream)) return;
    this.#hasUsedPool ||= this.#signal.aborted && isCompressed(stream);
    if (this.#open.size === 0) this.#takeAll();
  }

  #dismiss(stream: ResponseStream): void {
    stream.mute();
    this.#hasUsedPool ||= isCompressed(stream);
    this.#open.set(stream, { written: stream.written(), rounds: 0 });
    this.#goodbye ??= this.#term?.goodbyes.begin('call');
    // The rounds begin in a later turn, so the time that the listeners take does not count.
    this.#timer ??= setTimeout(() => this.#round(performance.now() + longestMs)).unref();
  }

  #round(untilMs: number): void {
    this.#timer = setTimeout(() => {
      const nowMs = performance.now();
      const writers = new Set(nowMs < untilMs ? this.#writers() : []);
      if (this.#hasUsedPool || [...writers].some(isCompressed)) void this.#probePool();
      this.#hasUsedPool = false;
      // Compressed streams wait until none has written, and the thread pool has emptied its queue.
      const waitsForPool = nowMs < untilMs && this.#probes > 0;
      this.#timer = undefined;
      for (const stream of this.#open.keys()) {
        if (writers.has(stream) || (waitsForPool && isCompressed(stream))) continue;
        this.#open.delete(stream);
        cutGently(stream);
      }
      if (this.#open.size > 0) this.#round(untilMs);
      else this.#takeAll();
    }, roundMs).unref();
  }

  async #probePool(): Promise<void> {
    this.#probes++;
    // A probe that fails has passed through the queue too.
    for (let pass = 0; pass < poolPasses; pass++)
      await promisify(deflate)('').catch(() => undefined);
    this.#probes--;
  }

  /** The streams that have written since the last round, and may still delay the cut. */
  *#writers(): Iterable<ResponseStream> {
    for (const [stream, progress] of this.#open) {
      const written = stream.written();
      if (written !== progress.written && ++progress.rounds <= roundsPerStream) yield stream;
      progress.written = written;
    }
  }

  #takeAll(): readonly ResponseStream[] {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#goodbye?.end();
    this.#goodbye = undefined;
    const streams = [...this.#open.keys()];
    this.#open.clear();
    return streams;
  }
}

function isCompressed(stream: ResponseStream): boolean {
  return stream.isCompressed?.() === true;
}

function cutGently(stream: ResponseStream): void {
  if (stream.cutGently === undefined) stream.cut();
  else stream.cutGently();
}

const streamsBySignal = new WeakMap<AbortSignal, Streams>();

/**
 * @param signal Aborts when no new work may begin.
 * @param term Without one, there is no time for a goodbye.
 * @returns a function that unregisters the stream
 */
export function endWith(
  stream: ResponseStream,
  signal: AbortSignal,
  term: Term | undefined,
): () => void {
  const streams = streamsBySignal.get(signal) ?? new Streams(signal, term);
  streamsBySignal.set(signal, streams);
  streams.add(stream);
  return () => streams.delete(stream);
}
