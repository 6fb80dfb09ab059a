/** Where a leader keeps its job: the record of scheduled runs, and the orders with the manual runs. */
import type { FencingToken } from '@herald/core';
import type { Orders } from './orders.ts';
import type { JobRecord } from './record.ts';

/** What etcd holds of a job, at one moment. */
export interface HeldJob {
  readonly record: JobRecord | undefined;
  /** The revision of the record's last change; 0 if there is no record. */
  readonly revision: bigint;
  readonly orders: Orders;
  /** 0: no order was ever given. */
  readonly ordersRevision: bigint;
}

export type JobChange = { readonly record: JobRecord } | { readonly orders: Orders };

export interface JobStore {
  /** @throws ElectorError; `JOB_REFUSED` when the record or the orders cannot be read */
  read(): Promise<HeldJob>;
  /**
   * Replaces the record or the orders, if both are as they were read.
   *
   * @returns what etcd holds after the change
   * @throws ElectorError `FENCED` if another elector or an operator has written, or another elector
   *   leads. Nothing was written then. After any other error the write may or may not have been
   *   applied.
   */
  write(change: JobChange, held: HeldJob, leader: FencingToken): Promise<HeldJob>;
}
