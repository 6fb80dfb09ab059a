/** Restarts three copies one after the other under load, each while it leads and a run is in progress. */
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '@herald/core';
import { formatMs } from '@herald/lab';
import { monotonicNowMs } from '@herald/program/clock';
import { eventually, startEtcd, takeFreePorts, temporaryFolder } from '@herald/testbed';
import type { BenchContext } from '../benchmark.ts';
import { makeKeys } from '../keys.ts';
import { Copies } from './copies.ts';
import { countSpoiled, overlapMs, type Span } from './costs.ts';
import { firstCall, type OpenFront } from './fronts.ts';
import { workMs, type CopyOptions } from './service.ts';

const copyCount = 3;
const callEveryMs = 20;

export interface Setting extends Pick<CopyOptions, 'protocol'> {
  readonly open: OpenFront;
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
}

interface Call {
  readonly id: string;
  failure?: string;
}

export async function restartInTurn(
  { limits, log }: Pick<BenchContext, 'limits' | 'log'>,
  { open, ...service }: Setting,
  rounds: number,
): Promise<FrontCosts> {
  await using etcd = await startEtcd();
  await using folder = await temporaryFolder('herald-deployment');
  await using copies = new Copies<CopyOptions>(new URL('./copy.js', import.meta.url));
  const shared = { ...service, etcd: etcd.endpoint, keys: await makeKeys(`${folder.path}/keys`) };
  const all: CopyOptions[] = [];
  while (all.length < copyCount) {
    const [port = 0, electorPort = 0] = await takeFreePorts(2);
    all.push({ ...shared, id: `copy-${all.length + 1}`, port, electorPort });
  }
  for (const options of all) await copies.start(options, limits);

  const front = await open(all);
  const calls: Call[] = [];
  const answers: Promise<unknown>[] = [];
  const signalsMs: number[] = [];
  let load: NodeJS.Timeout | undefined;
  try {
    await firstCall(front, 'the front', limits);
    load = setInterval(() => {
      const call: Call = { id: String(calls.length) };
      calls.push(call);
      answers.push(front.pay(call.id).catch((error: unknown) => (call.failure = messageOf(error))));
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
    await front.close();
  }
  const failures = calls.flatMap(({ failure }) => failure ?? []);
  for (const failure of new Set(failures)) {
    log(`${failures.filter((each) => each === failure).length} × ${failure}`);
  }
  // What the last leader is still doing was not cut off.
  const spans = copies.spans.filter(({ endMs }) => endMs < Infinity);
  return costsOf(calls, spans, signalsMs);
}

function costsOf(
  calls: readonly Call[],
  spans: readonly Span[],
  signalsMs: readonly number[],
): FrontCosts {
  const ids = new Set(calls.map(({ id }) => id));
  const handled = spans.filter(({ kind, id }) => kind === 'call' && ids.has(id));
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
  };
}
