/** What the callers and the servers of `bench client` agree on. */
export const host = '127.0.0.1';
export const cluster = 'bench';
export const election = 'payments';
export const payPath = '/bench.Payments/Pay';

/** The codec of messages that are bytes already. */
export const same = (bytes: Buffer): Buffer => bytes;

export interface Target {
  /** The server that gets the calls. */
  readonly address: string;
  /** The leading elector. */
  readonly seed: string;
  /** What `makeKeys` wrote. */
  readonly keys: string;
}
