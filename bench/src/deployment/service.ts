/** The deployed service: its work, and the reports of its copies. */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { monotonicNowMs } from '@herald/program/clock';

export const election = 'payments';
export const payPath = '/bench.Payments/Pay';

/** How long each kind of work takes. A run is due every second. */
export const workMs = { piece: 400, run: 600, call: 100 } as const;

export type WorkKind = keyof typeof workMs;

/** One line of a copy's output. Work without a line for its end was cut off. */
export interface WorkEvent {
  readonly is: 'begin' | 'end';
  readonly kind: WorkKind;
  /** Work that is done twice has the same id. */
  readonly id: string;
  /** By the machine's monotonic clock. */
  readonly atMs: number;
}

/** Does one unit of work in a copy, and reports it. */
export async function work(
  kind: WorkKind,
  workId: string = randomUUID(),
  durationMs: number = workMs[kind],
): Promise<void> {
  const report = (is: WorkEvent['is']): void => {
    const event: WorkEvent = { is, kind, id: workId, atMs: monotonicNowMs() };
    console.log(JSON.stringify(event));
  };
  report('begin');
  await delay(durationMs);
  report('end');
}

/** The argument of a copy, in JSON. */
export interface CopyOptions {
  readonly id: string;
  readonly etcd: string;
  readonly protocol: 'http' | 'grpc';
  readonly port: number;
  readonly electorPort: number;
  /** The key folders of the cluster. */
  readonly keys: string;
}
