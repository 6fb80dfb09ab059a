/**
 * Writes the mark in etcd itself, for `herald init`, and for a raise in a cluster that has only crontabs. Unlike an
 * elector, this knows neither the members' records nor an earlier state of etcd, so it goes by the mark alone.
 */
import type { ClusterName } from '@herald/core';
import { ProcessError } from '@herald/program';
import { formatClusterPath } from '../candidates/candidate.ts';
import type { KeysRead } from '../etcd/etcd.ts';
import { historyPrefix } from '../history/index.ts';
import {
  installationAfter,
  judgeLineage,
  lineageAfter,
  stampIn,
  lineageMax,
  markKey,
  readMark,
  replaceMark,
  type RaiseAnswer,
} from '../lineage/index.ts';
import { processClock } from '../time/clock.ts';
import { withEtcd, type AskedEtcdOptions } from './ask-etcd.ts';
import { writeFounding, type FoundingLimits, type InitResult } from './init-cluster.ts';
import { reachOneEtcd } from './reach-one-etcd.ts';

interface RaiseInEtcdRequest {
  readonly atLeast: number | undefined;
  /** Whether the operator has confirmed that no elector runs. */
  readonly alone: boolean;
  readonly yes: boolean;
}

/** @throws ProcessError */
export function raiseInEtcd(
  options: AskedEtcdOptions,
  { alone, atLeast = 0, yes }: RaiseInEtcdRequest,
): Promise<{ cluster: ClusterName; endpoint: string; found: RaiseAnswer }> {
  return withEtcd(options, async (open, cluster) => {
    const clusterPath = formatClusterPath(options.prefix, cluster);
    const key = markKey(clusterPath);
    const { endpoint, etcd, read } = await reachOneEtcd(options.etcd, async (endpoint) => {
      const etcd = open([endpoint]);
      return { endpoint, etcd, read: await etcd.readKeys(key, [historyPrefix(clusterPath)]) };
    });
    if (read.markKey === undefined && atLeast === 0) {
      const fix = 'check --prefix and --cluster, or run "herald init" if etcd is new or was wiped';
      throw new ProcessError('FAILED', `etcd has no key ${key}: ${fix}`);
    }
    const found = describe(read, atLeast);
    if (!yes || found.outcome === 'not-needed') return { cluster, endpoint, found };
    // Only electors write the histories of elections.
    if (read.count > 0 && !alone) {
      throw new ProcessError(
        'FAILED',
        `electors have led in cluster ${cluster}, and only they can check its newest leaders: ` +
          'name one with --elector in place of --etcd, or give --alone if none runs',
      );
    }
    const installation = installationAfter(read, false, Math.random);
    const origin = { lineage: found.raisedTo, installation, sinceMs: processClock.dayMs() };
    if (!(await replaceMark(etcd, key, read, origin))) {
      throw new ProcessError('FAILED', 'the lineage was changed at the same time; try again');
    }
    return { cluster, endpoint, found: { ...found, outcome: 'raised' } };
  });
}

/** See `writeFounding`. */
export function initInEtcd(
  options: AskedEtcdOptions,
  limits: FoundingLimits,
): Promise<InitResult & { cluster: ClusterName }> {
  return withEtcd(options, async (open, cluster) => {
    const clusterPath = formatClusterPath(options.prefix, cluster);
    return { cluster, ...(await writeFounding(open, options.etcd, clusterPath, limits)) };
  });
}

function describe(read: KeysRead, atLeast: number): RaiseAnswer {
  const verdict = judgeLineage(read, { accepted: undefined, versions: [] });
  const lineageBefore = readMark(read.markKey?.value ?? '')?.lineage;
  const stamp = stampIn(read, lineageBefore ?? 0);
  const isWanted = verdict.kind === 'lost' || atLeast > stamp;
  const raisedTo = isWanted ? Math.max(atLeast, lineageAfter(stamp, processClock.dayMs())) : 0;
  if (raisedTo > lineageMax) {
    throw new ProcessError('FAILED', `there is no lineage above ${lineageMax}`);
  }
  return {
    outcome: isWanted ? 'would-raise' : 'not-needed',
    trouble: verdict.kind === 'lost' ? `etcd's history was lost: ${verdict.detail}` : '',
    clusterId: read.clusterId,
    revision: read.revision,
    lineageBefore,
    tierLineage: 0,
    raisedTo,
    waitMs: 0,
    waitFor: '',
  };
}
