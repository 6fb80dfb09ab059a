/** What the callers and the servers of `bench client` agree on. */
import { readFileSync } from 'node:fs';

export const host = '127.0.0.1';
export const cluster = 'bench';
export const election = 'payments';
export const payPath = '/bench.Payments/Pay';

/** The codec of messages that are bytes already. */
export const same = (bytes: Buffer): Buffer => bytes;

/** @param folder One of the folders that `makeKeys` wrote. */
export function tlsIn(folder: string): Readonly<Record<'ca' | 'cert' | 'key', Buffer>> {
  const read = (name: string): Buffer => readFileSync(`${folder}/${name}`);
  return { ca: read('ca.pem'), cert: read('cert.pem'), key: read('cert.key') };
}

export interface Target {
  /** The server that gets the calls. */
  readonly address: string;
  /** The leading elector. */
  readonly seed: string;
  /** What `makeKeys` wrote. */
  readonly keys: string;
}
