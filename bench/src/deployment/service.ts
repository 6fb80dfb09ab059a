/** The deployed service: its work, and the reports of its copies. */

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

/** The argument of a copy, in JSON. */
export interface CopyOptions {
  readonly library: 'herald' | 'etcd3';
  readonly id: string;
  readonly etcd: string;
  readonly protocol: 'http' | 'grpc';
  readonly port: number;
  readonly electorPort: number;
  /** The key folders of the cluster. */
  readonly keys: string;
}
