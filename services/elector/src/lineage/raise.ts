/**
 * Recovers from a lost history by writing a mark with a higher lineage, at an operator's request.
 *
 * The lineage is raised only if that is needed, so a command given by mistake changes nothing.
 * After a loss it is raised only when the last leader's record has expired, because the new etcd
 * does not know the old leases.
 */
import { formatVersion, recordStatus, validForMs } from '@herald/core';
import type { Logger } from '@herald/program/log';
import type { RaiseLineageRequest, RaiseLineageResponse } from '@herald/wire';
import { ElectorError, isElectorError } from '../errors.ts';
import type { Etcd, LineageRead } from '../etcd/etcd.ts';
import type { Gossip } from '../gossip.ts';
import type { ElectorClock } from '../time/clock.ts';
import { lineageAfter, stampIn } from './stamp.ts';
import { replaceMark, type LineageTracker } from './tracker.ts';
import { lineageMax, readMark } from './judge.ts';

export interface RaiseContext {
  readonly lineageTracker: LineageTracker;
  /** The elector's own client. */
  readonly etcd: Etcd;
  /** Opens a new client for each of the elector's endpoints. */
  readonly openEach: () => readonly Etcd[];
  readonly gossip: Pick<Gossip, 'held' | 'nowMs'>;
  readonly clock: ElectorClock;
  readonly logger: Logger;
}

/** The response to `herald lineage raise`, without the elector's id. */
export type RaiseAnswer = Omit<RaiseLineageResponse, 'electorId'>;

/**
 * @param by The operator, for the log.
 * @throws ElectorError when etcd cannot be reached; `FENCED` when another raise came in between
 */
export async function raiseLineage(
  context: RaiseContext,
  request: RaiseLineageRequest,
  by?: string,
): Promise<RaiseAnswer> {
  const { etcd, lineageTracker } = context;
  const isRefusing = (): boolean => lineageTracker.refusal !== undefined;
  // While etcd is trusted, keep using the elector's client, because another endpoint might reach the wrong cluster.
  if (!isRefusing()) {
    const read = await lineageTracker.look(etcd).catch((error: unknown) => {
      if (!isRefusing()) throw error;
    });
    if (read !== undefined && !isRefusing()) return raiseAt(etcd, read, context, request, by);
  }
  // Use single-endpoint clients, so that `.lineage` is read and written on the same etcd. While the elector refuses
  // etcd, its own client keeps rotating through all endpoints, including unreachable ones.
  using opened = new DisposableStack();
  const clients = context.openEach().map((client) => opened.use(client));
  const living = await firstToAnswer(clients, lineageTracker.markKey);
  return await raiseAt(living, await lineageTracker.look(living), context, request, by);
}

async function firstToAnswer(clients: readonly Etcd[], markKey: string): Promise<Etcd> {
  try {
    return await Promise.any(clients.map((each) => each.readLineage(markKey).then(() => each)));
  } catch (failed) {
    const errors: readonly unknown[] = (failed as AggregateError).errors;
    // Prefer `ETCD_REFUSED`, which is more informative than the error of an unreachable endpoint.
    throw errors.find((error) => isElectorError(error, 'ETCD_REFUSED')) ?? errors[0];
  }
}

async function raiseAt(
  etcd: Etcd,
  read: LineageRead,
  context: RaiseContext,
  request: RaiseLineageRequest,
  by: string | undefined,
): Promise<RaiseAnswer> {
  const { clock, lineageTracker, logger } = context;
  const found = describe(context, read, request);
  if (found.outcome !== 'would-raise' || request.dryRun) return found;

  const { lineageBefore, raisedTo, trouble } = found;
  const installation = lineageTracker.installationAfter(read);
  const origin = { lineage: raisedTo, installation, sinceMs: clock.dayMs() };
  if (!(await replaceMark(etcd, lineageTracker.markKey, read, origin))) {
    const { markKey } = await lineageTracker.look(etcd);
    // Retry if the conflicting write was only an elector recording the data loss, rather than a concurrent raise.
    if (markKey !== undefined && readMark(markKey.value)?.lost !== undefined) {
      return raiseLineage(context, request, by);
    }
    throw new ElectorError('FENCED', 'the lineage was changed at the same time; try again');
  }
  logger.warn({ by, lineageBefore, raisedTo, trouble }, 'lineage raised by an operator');
  await lineageTracker.look(etcd);
  return { ...found, outcome: 'raised' };
}

function describe(
  context: RaiseContext,
  read: LineageRead,
  { knownLineage, atLeast }: RaiseLineageRequest,
): RaiseAnswer {
  const { clock, lineageTracker } = context;
  const { clusterId, markKey, revision } = read;
  const { loss, refusal = '', refusedLineage = 0 } = lineageTracker;
  const lineageBefore = markKey === undefined ? undefined : readMark(markKey.value)?.lineage;
  const stamp = stampIn(read, lineageBefore ?? 0);
  const tierLineage = Math.max(knownLineage, lineageTracker.lineageInGossip);
  const known = Math.max(stamp, tierLineage, refusedLineage);
  const raisedTo = Math.max(atLeast, lineageAfter(known, clock.dayMs()));
  const living = loss && lastLeader(context);
  const facts = {
    trouble: refusal,
    restsOnStateFolder: loss?.restsOnStateFolder,
    clusterId,
    revision,
    lineageBefore,
    tierLineage,
    raisedTo,
    waitMs: living?.waitMs ?? 0,
    waitFor: living?.waitFor ?? '',
  };
  if (raisedTo > lineageMax) {
    throw new ElectorError('LINEAGE_EXHAUSTED', `there is no lineage above ${lineageMax}`);
  }
  const isWanted = Math.max(atLeast, knownLineage) > stamp;
  if (!loss && !isWanted) return { outcome: 'not-needed', ...facts, raisedTo: 0 };
  return { outcome: living === undefined ? 'would-raise' : 'leader-lives', ...facts };
}

/**
 * The leader, in any election, whose last record stays valid the longest; undefined if all have
 * expired.
 */
function lastLeader({
  lineageTracker,
  gossip,
}: RaiseContext): { readonly waitMs: number; readonly waitFor: string } | undefined {
  const nowMs = gossip.nowMs();
  let last: { readonly waitMs: number; readonly waitFor: string } | undefined;
  for (const election of lineageTracker.elections) {
    const held = gossip.held(election);
    if (held === undefined || recordStatus(held, nowMs) !== 'current') continue;
    const { record } = held.sealed;
    const waitMs = validForMs(held, nowMs);
    if (record.kind !== 'leader' || waitMs <= (last?.waitMs ?? 0)) continue;
    const { leader, version } = record;
    const elector = leader.electorAddress === undefined ? '' : `, elector ${leader.electorAddress}`;
    const waitFor = `${leader.id} may lead ${election} (version ${formatVersion(version)}${elector})`;
    last = { waitMs, waitFor };
  }
  return last;
}
