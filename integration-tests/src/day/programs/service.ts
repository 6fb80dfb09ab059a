/** What copies and callers share: the service's ports and messages, and a way to be slow. */
import type { ServiceDefinition } from '@grpc/grpc-js';

export const servicePorts = { http: 8080, grpc: 9090 } as const;

export interface EtcdAccess {
  readonly endpoints: readonly string[];
  readonly user?: { readonly username: string; readonly password: string };
  readonly prefix?: string;
}

/** The body of a call. The answer is its id. */
export interface Order {
  readonly id: string;
  readonly workMs: number;
}

export const orders = {
  place: {
    path: '/day.Orders/Place',
    requestStream: false,
    responseStream: false,
    requestSerialize: (order: Order): Buffer => Buffer.from(JSON.stringify(order)),
    requestDeserialize: (bytes: Buffer): Order => JSON.parse(bytes.toString()) as Order,
    responseSerialize: (id: string): Buffer => Buffer.from(id),
    responseDeserialize: (bytes: Buffer): string => bytes.toString(),
  },
} satisfies ServiceDefinition;

/** Blocks each turn of the event loop as computing would, but leaves the CPU to other processes. */
export function blockTurns(turnMs: number): void {
  if (turnMs === 0) return;
  const cell = new Int32Array(new SharedArrayBuffer(4));
  setInterval(() => Atomics.wait(cell, 0, 0, turnMs), 1).unref();
}
