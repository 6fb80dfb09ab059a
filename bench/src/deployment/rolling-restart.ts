/** Restarts three copies one after the other under load, each while it leads and a run is in progress. */
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { messageOf } from '@herald/core';
import { formatMs } from '@herald/lab';
import { monotonicNowMs } from '@herald/program/clock';
import {
  eventually,
  startEtcd,
  startProgram,
  takeFreePorts,
  temporaryFolder,
} from '@herald/testbed';
import type { Program } from '@herald/testbed';
import type { BenchContext } from '../benchmark.ts';
import { makeKeys } from '../keys.ts';
import { countSpoiled, overlapMs, waitMs } from './costs.ts';
import type { Span } from './costs.ts';
import type { Front, OpenFront } from './fronts.ts';
import { workMs } from './service.ts';
import type { CopyOptions, WorkEvent } from './service.ts';

const copyCount = 3;
const callEveryMs = 20;

export interface Setting extends Pick<CopyOptions, 'library' | 'protocol'> {
  /** Each front gets the full load, all at the same time. */
  readonly fronts: Readonly<Record<string, OpenFront>>;
}

export interface FrontCosts {
  readonly changes: number;
  readonly overlapMs: number;
  readonly spoiledWork: number;
  readonly calls: number;
  /** Calls that were in progress at the leader when it got SIGTERM. */
  readonly inFlight: number;
  readonly spoiledCalls: number;
  readonly failures: readonly string[];
  /** The longest wait during each change. */
  readonly waitsMs: readonly number[];
}

interface Call {
  readonly id: string;
  readonly front: string;
  readonly sentMs: number;
  failure?: string;
}

/** The running copies, and all work that they and their predecessors have reported. */
class Copies implements AsyncDisposable {
  readonly spans: Span[] = [];
  readonly #running = new Map<Program, CopyOptions>();

  async start(options: CopyOptions, limits: BenchContext['limits']): Promise<void> {
    const script = fileURLToPath(new URL('./copy.js', import.meta.url));
    let isReady = false;
    const program: Program = startProgram([process.execPath, script, JSON.stringify(options)], {
      onLine: (line, stream) => {
        if (line === 'ready') isReady = true;
        else if (stream === 'stdout') this.#note(program.pid, JSON.parse(line) as WorkEvent);
      },
    });
    this.#running.set(program, options);
    await eventually(`${options.id} is ready`, () => isReady || !program.isRunning, limits);
    if (!program.isRunning) throw new Error(`${options.id} has ended: ${program.stderr}`);
  }

  /** @returns the options that the copy was started with */
  async stop(pid: number): Promise<CopyOptions> {
    const [program, options] = [...this.#running].find(([each]) => each.pid === pid) ?? [];
    if (program === undefined || options === undefined) throw new Error(`${pid} is not a copy`);
    await program.stop();
    this.#running.delete(program);
    for (const span of this.spans) {
      // Uses its last report, because its exit is only noticed later.
      if (span.process === pid && !span.isComplete) span.endMs = this.#lastReportMs(pid);
    }
    return options;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.keys()].map((program) => program.kill()));
  }

  #lastReportMs(pid: number): number {
    return this.spans
      .filter(({ process }) => process === pid)
      .reduce((ms, span) => Math.max(ms, span.isComplete ? span.endMs : span.beginMs), 0);
  }

  #note(process: number, { is, kind, id, atMs }: WorkEvent): void {
    if (is === 'begin') {
      this.spans.push({ process, kind, id, beginMs: atMs, endMs: Infinity, isComplete: false });
      return;
    }
    const span = this.spans.findLast((each) => each.id === id && each.process === process);
    if (span !== undefined) Object.assign(span, { endMs: atMs, isComplete: true });
  }
}

export async function restartInTurn(
  { limits, log }: Pick<BenchContext, 'limits' | 'log'>,
  { fronts: openers, ...service }: Setting,
  rounds: number,
): Promise<Record<string, FrontCosts>> {
  await using etcd = await startEtcd();
  await using folder = await temporaryFolder('herald-deployment');
  await using copies = new Copies();
  const shared = { ...service, etcd: etcd.endpoint, keys: await makeKeys(`${folder.path}/keys`) };
  const all: CopyOptions[] = [];
  while (all.length < copyCount) {
    const [port = 0, electorPort = 0] = await takeFreePorts(2);
    all.push({ ...shared, id: `copy-${all.length + 1}`, port, electorPort });
  }
  for (const options of all) await copies.start(options, limits);

  const fronts = new Map<string, Front>();
  const calls: Call[] = [];
  const answers: Promise<unknown>[] = [];
  const signalsMs: number[] = [];
  let load: NodeJS.Timeout | undefined;
  try {
    for (const [name, open] of Object.entries(openers)) {
      const front = await open(all, folder.path);
      fronts.set(name, front);
      let count = 0;
      const first = () =>
        front.pay(`first-${fronts.size}-${++count}`).then(
          () => true,
          () => false,
        );
      await eventually(`a call through ${name} succeeds`, first, limits);
    }
    load = setInterval(() => {
      for (const [name, front] of fronts) {
        const call: Call = { id: String(calls.length), front: name, sentMs: monotonicNowMs() };
        calls.push(call);
        answers.push(
          front.pay(call.id).catch((error: unknown) => (call.failure = messageOf(error))),
        );
      }
    }, callEveryMs);
    while (signalsMs.length < rounds * copyCount) {
      const sinceMs = monotonicNowMs();
      const nextRun = () => copies.spans.findLast((s) => s.kind === 'run' && s.beginMs > sinceMs);
      const run = await eventually('a run begins', nextRun, { ...limits, pollMs: 10 });
      await delay((Math.random() * workMs.run) / 2);
      signalsMs.push(monotonicNowMs());
      const stopped = await copies.stop(run.process);
      log(`${stopped.id} has ended after ${formatMs(monotonicNowMs() - (signalsMs.at(-1) ?? 0))}`);
      await copies.start(stopped, limits);
    }
    clearInterval(load);
    await Promise.all(answers);
  } finally {
    clearInterval(load);
    for (const front of fronts.values()) await front.close();
  }
  const failures = calls.flatMap(({ front, failure }) => (failure ? `${front}: ${failure}` : []));
  for (const failure of new Set(failures)) {
    log(`${failures.filter((each) => each === failure).length} × ${failure}`);
  }
  // What the last leader is still doing was not cut off.
  const spans = copies.spans.filter(({ endMs }) => endMs < Infinity);
  const callsOf = (name: string) => calls.filter(({ front }) => front === name);
  return Object.fromEntries(
    [...fronts.keys()].map((name) => [name, costsOf(callsOf(name), spans, signalsMs)]),
  );
}

function costsOf(
  calls: readonly Call[],
  spans: readonly Span[],
  signalsMs: readonly number[],
): FrontCosts {
  const sentMs = new Map(calls.map((call) => [call.id, call.sentMs]));
  const handled = spans.filter(({ kind, id }) => kind === 'call' && sentMs.has(id));
  const longestWaitMs = (signalMs: number): number => {
    // A change is over once the next process has worked for a second.
    const old = spans.findLast(({ beginMs }) => beginMs < signalMs)?.process;
    const next = spans.find(({ process, beginMs }) => beginMs > signalMs && process !== old);
    const untilMs = (next?.beginMs ?? Infinity) + 1_000;
    const waits = handled
      .filter(({ beginMs }) => beginMs > signalMs && beginMs < untilMs)
      .map((call) => waitMs(call, sentMs.get(call.id) ?? 0, spans));
    return Math.max(0, ...waits);
  };
  return {
    changes: signalsMs.length,
    overlapMs: overlapMs(spans),
    spoiledWork: countSpoiled(spans.filter(({ kind }) => kind !== 'call')),
    calls: calls.length,
    inFlight: handled.filter(({ beginMs, endMs, isComplete }) =>
      signalsMs.some((ms) => beginMs < ms && ms < (isComplete ? endMs : beginMs + workMs.call)),
    ).length,
    spoiledCalls: countSpoiled(handled),
    failures: calls.flatMap(({ failure }) => failure ?? []),
    waitsMs: signalsMs.map(longestWaitMs),
  };
}
