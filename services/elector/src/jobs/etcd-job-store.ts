/**
 * Reads and writes a job's record and its orders in etcd.
 *
 * Rule P11.1: A leader claims a due time in one transaction before the run begins. That succeeds
 * only if its key, the record and the mark of etcd's history are unchanged since they were read. If
 * the answer is lost and a new read shows the claim, the leader writes it once more, because the
 * read may be stale. It never uses an older record than one that this leadership has seen.
 *
 * Rule P11.5: No run is claimed while a hold is stored in etcd, because the orders must be
 * unchanged too. Due times before the release are skipped.
 */
import type { ElectionName, FencingToken } from '@herald/core';
import { ElectorError } from '../errors.ts';
import type { Etcd, EtcdKey } from '../etcd/etcd.ts';
import type { LineageTracker } from '../lineage/index.ts';
import { formatOrders, noOrders, ordersIn, ordersKey, readOrders, type Orders } from './orders.ts';
import { formatJob, isSameRun, jobKey, readJob, type JobRecord } from './record.ts';

export interface JobRef {
  /** The prefix of all of the cluster's keys in etcd. */
  readonly clusterPath: string;
  readonly election: ElectionName;
  readonly etcd: Pick<Etcd, 'getAll' | 'putIf' | 'readKeys' | 'readValues'>;
  /** Undefined for a command that writes to etcd itself, and so has no state folder. */
  readonly lineageTracker?: Pick<LineageTracker, 'rememberWrite'>;
}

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

interface EtcdJobStoreOptions extends Omit<JobRef, 'etcd' | 'lineageTracker'> {
  readonly etcd: Pick<Etcd, 'getAll' | 'putIf'>;
  readonly lineageTracker: Pick<LineageTracker, 'accepted' | 'markKey' | 'rememberWrite'>;
  /** All known candidates. */
  readonly line: () => readonly Pick<EtcdKey, 'createRevision' | 'key'>[];
}

/** @throws ElectorError; `JOB_REFUSED` if a stored value cannot be read */
export async function readHeldJob(
  etcd: Pick<Etcd, 'getAll'>,
  clusterPath: string,
  election: ElectionName,
): Promise<HeldJob> {
  return toHeldJob(election, await etcd.getAll(keysOfJob(clusterPath, election)));
}

export function keysOfJob(clusterPath: string, election: ElectionName): readonly [string, string] {
  return [jobKey(clusterPath, election), ordersKey(clusterPath, election)];
}

/**
 * @param found What etcd holds under `keysOfJob`.
 * @throws ElectorError `JOB_REFUSED`
 */
export function toHeldJob(
  election: ElectionName,
  found: readonly (EtcdKey | undefined)[],
): HeldJob {
  const [record, orders] = found;
  // Treating an unreadable value as missing would repeat runs that other electors have begun.
  const refuse = ({ key }: EtcdKey): never => {
    const message =
      `${key} holds no record of runs that this build can read. Upgrade it if others write a later format; else: ` +
      `herald runs ${election} --forget`;
    throw new ElectorError('JOB_REFUSED', message);
  };
  return {
    record: record && (readJob(record.value) ?? refuse(record)),
    revision: record?.modRevision ?? 0n,
    orders: orders === undefined ? noOrders : (readOrders(orders.value) ?? refuse(orders)),
    ordersRevision: orders?.modRevision ?? 0n,
  };
}

function isReleasedSince(known: Orders | undefined, { release }: Orders): boolean {
  return (release?.atMs ?? 0) > (known?.release?.atMs ?? 0);
}

export class EtcdJobStore {
  readonly #options: EtcdJobStoreOptions;
  /** The last orders that had a hold, with the lineage of the mark at that read. */
  #lastHold: Orders | undefined;
  /** What was last given to the state folder. */
  #remembered: HeldJob | undefined;

  constructor(options: EtcdJobStoreOptions) {
    this.#options = options;
  }

  get knowsHold(): boolean {
    return this.#lastHold !== undefined;
  }

  /**
   * Rule P11.9: If a hold is missing after a raise, and etcd has no later release, an elector that knows it writes it
   * again.
   */
  async read(): Promise<HeldJob> {
    const { clusterPath, election, etcd, lineageTracker } = this.#options;
    const { accepted, markKey } = lineageTracker;
    const found = await etcd.getAll([...keysOfJob(clusterPath, election), markKey]);
    const held = this.#remember(toHeldJob(election, found), found[2]?.modRevision);
    const { orders } = held;
    const known = this.#lastHold;
    if (accepted === undefined) return held;
    if (orders.hold !== undefined) this.#lastHold = { ...orders, lineage: accepted.lineage };
    else if (isReleasedSince(known, orders)) this.#lastHold = undefined;
    else if (known !== undefined && known.lineage < accepted.lineage) {
      const key = ordersKey(clusterPath, election);
      const value = formatOrders({
        ...ordersIn(accepted.lineage, orders),
        hold: known.hold,
        run: undefined,
      });
      const written = await etcd.putIf({ key, value }, [
        { key, modRevision: held.ordersRevision },
        { key: markKey, modRevision: accepted.markRevision },
      ]);
      if (written !== undefined) return this.read();
      throw new ElectorError(
        'FENCED',
        `the hold was not written again, because ${key} has changed`,
      );
    }
    return held;
  }

  /**
   * Replaces the record or the orders, if both are as they were read.
   *
   * @returns what etcd holds after the change
   * @throws ElectorError `FENCED` if another elector or an operator has written, or another elector
   *   leads. Nothing was written then. After any other error the write may or may not have been
   *   applied.
   */
  async write(
    change: JobChange,
    held: HeldJob,
    { epoch, lineage }: FencingToken,
  ): Promise<HeldJob> {
    const { clusterPath, election, etcd, lineageTracker, line } = this.#options;
    const [recordKey, orderKey] = keysOfJob(clusterPath, election);
    const put =
      'record' in change
        ? { key: recordKey, value: formatJob(change.record) }
        : { key: orderKey, value: formatOrders(change.orders) };
    const leader = line().find(({ createRevision }) => createRevision === epoch);
    const { accepted, markKey } = lineageTracker;
    if (leader !== undefined && accepted !== undefined && accepted.lineage <= lineage) {
      const revision = await etcd.putIf(put, [
        { key: leader.key, createRevision: epoch },
        { key: recordKey, modRevision: held.revision },
        { key: orderKey, modRevision: held.ordersRevision },
        { key: markKey, modRevision: accepted.markRevision },
      ]);
      if (revision !== undefined) {
        const changed =
          'record' in change
            ? { ...held, record: change.record, revision }
            : { ...held, orders: change.orders, ordersRevision: revision };
        return this.#remember(changed, accepted.markRevision);
      }
    }
    const message =
      `${put.key} was not written, because the job's record, its orders, ` +
      "the leader or etcd's history changed since the last read";
    throw new ElectorError('FENCED', message);
  }

  /** Gives a new claim and new orders to the state folder (P11.12). A run's result costs no second write. */
  #remember(held: HeldJob, markRevision: bigint | undefined): HeldJob {
    const { clusterPath, election, lineageTracker } = this.#options;
    const [recordKey, orderKey] = keysOfJob(clusterPath, election);
    const { ordersRevision, revision } = held;
    const before = this.#remembered;
    const [run, runBefore] = [held.record?.runs.at(-1), before?.record?.runs.at(-1)];
    if (run !== undefined && !(runBefore !== undefined && isSameRun(run, runBefore)))
      lineageTracker.rememberWrite({ key: recordKey, modRevision: revision }, markRevision);
    if (ordersRevision > 0n && ordersRevision !== before?.ordersRevision)
      lineageTracker.rememberWrite({ key: orderKey, modRevision: ordersRevision }, markRevision);
    this.#remembered = held;
    return held;
  }
}
