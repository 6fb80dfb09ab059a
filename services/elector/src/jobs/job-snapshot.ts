/** What etcd holds about a job, as this process last read or wrote it. There is no other copy. */
import { ElectorError } from '../errors.ts';
import type { Leadership } from '../term/leadership.ts';
import { EtcdJobStore, type HeldJob, type JobChange } from './etcd-job-store.ts';
import type { JobContext } from './job-context.ts';
import { noOrders } from './orders.ts';
import { isSameRun, type Run, type RunResult } from './record.ts';

export type EndedRun = Run & { readonly result: RunResult };

/** Reads and writes return the runs that have ended since the current leadership last saw them in progress. */
export class JobSnapshot {
  readonly #context: JobContext;
  readonly #store: EtcdJobStore;
  #held: HeldJob = { record: undefined, revision: 0n, orders: noOrders, ordersRevision: 0n };
  /** The leadership under which the snapshot was read or written; undefined on standby. */
  #under: Leadership | undefined;

  constructor(context: JobContext) {
    this.#context = context;
    this.#store = new EtcdJobStore(context);
    // P11.9: a standby may be the only one that knows a hold. If this read fails, its next one makes up for that.
    context.lineageTracker.onChange(() => {
      if (this.#store.knowsHold) this.look().catch(() => undefined);
    });
  }

  get held(): HeldJob {
    return this.#held;
  }

  /** @throws ElectorError */
  async read(by: Leadership): Promise<readonly EndedRun[]> {
    return this.#keep(await this.#context.calls.read(() => this.#store.read()), by);
  }

  /**
   * Like `read`, but may run concurrently with the leader's own calls. Its result is discarded if
   * one of those calls has updated the snapshot meanwhile.
   */
  async look(): Promise<readonly EndedRun[]> {
    const [before, under] = [this.#held, this.#context.term()?.held];
    const held = await this.#context.calls.read(() => this.#store.read());
    return this.#held === before ? this.#keep(held, under) : [];
  }

  /** Writes the change, if etcd still holds this snapshot. See `EtcdJobStore.write`. */
  async write(change: JobChange, by: Leadership): Promise<readonly EndedRun[]> {
    const before = this.#held;
    const held = await this.#context.calls.write(() => this.#store.write(change, before, by.token));
    return this.#replace(held, by);
  }

  /** Never go back to an older record within a leadership, because the leader could then begin a run a second time. */
  #keep(held: HeldJob, under: Leadership | undefined): readonly EndedRun[] {
    // A key that was deleted has the revision 0.
    const isOld = (['revision', 'ordersRevision'] as const).some(
      (each) => held[each] > 0n && held[each] < this.#held[each],
    );
    if (!isOld || !this.#isUnder(under)) return this.#replace(held, under);
    const message =
      `etcd shows an earlier record of ${this.#context.election}'s runs: ` +
      'the read is stale, or etcd was restored';
    throw new ElectorError('FENCED', message);
  }

  #replace(held: HeldJob, under: Leadership | undefined): readonly EndedRun[] {
    const open = this.#isUnder(under) ? runsOf(this.#held).filter((run) => !hasEnded(run)) : [];
    this.#held = held;
    this.#under = under;
    return runsOf(held)
      .filter(hasEnded)
      .filter((run) => open.some((each) => isSameRun(each, run)));
  }

  #isUnder(leadership: Leadership | undefined): boolean {
    return leadership !== undefined && leadership === this.#under;
  }
}

function runsOf({ orders, record }: HeldJob): readonly Run[] {
  return [...(record?.runs ?? []), ...orders.runs];
}

function hasEnded(run: Run): run is EndedRun {
  return run.result !== undefined;
}
