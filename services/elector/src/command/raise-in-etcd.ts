/**
 * Raises the lineage in etcd itself, for a cluster that has only crontabs. Unlike an elector, this
 * knows neither the members' records nor an earlier state of etcd, so it goes by the mark alone.
 */
import type { ClusterName } from '@herald/core';
import { ProcessError } from '@herald/program';
import { formatClusterPath } from '../campaign/candidate.ts';
import { isElectorError } from '../errors.ts';
import type { Etcd, KeysRead } from '../etcd/etcd.ts';
import { historyPrefix } from '../history/index.ts';
import {
  judgeLineage,
  lineageMax,
  markKey,
  readMark,
  replaceMark,
  type RaiseAnswer,
} from '../lineage/index.ts';
import { withEtcd, type AskedEtcdOptions } from './ask-etcd.ts';

interface RaiseInEtcdRequest {
  readonly atLeast: number | undefined;
  /** Whether the operator has confirmed that no elector runs. */
  readonly alone: boolean;
  readonly yes: boolean;
}

interface Reached {
  readonly endpoint: string;
  readonly etcd: Etcd;
  /** Its keys are the histories of the elections, which only electors write. */
  readonly read: KeysRead;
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
      const fix = 'check --prefix and --cluster, or give --at-least if etcd was wiped';
      throw new ProcessError('FAILED', `etcd has no key ${key}: ${fix}`);
    }
    const found = describe(read, atLeast);
    if (!yes || found.outcome === 'not-needed') return { cluster, endpoint, found };
    if (read.count > 0 && !alone) {
      throw new ProcessError(
        'FAILED',
        `electors have led in cluster ${cluster}, and only they can check its newest leaders: ` +
          'name one with --elector in place of --etcd, or give --alone if none runs',
      );
    }
    if (!(await replaceMark(etcd, key, read, found.raisedTo))) {
      throw new ProcessError('FAILED', 'the lineage was changed at the same time; try again');
    }
    return { cluster, endpoint, found: { ...found, outcome: 'raised' } };
  });
}

/**
 * Asks all endpoints, and returns the first one that answers. If one of them were a restored copy
 * of the others, a raise there would let both etcds have a leader.
 */
async function reachOneEtcd(
  endpoints: readonly string[],
  reach: (endpoint: string) => Promise<Reached>,
): Promise<Reached> {
  const outcomes = await Promise.allSettled(endpoints.map(reach));
  const [first, ...others] = outcomes.flatMap((each) =>
    each.status === 'fulfilled' ? [each.value] : [],
  );
  if (first === undefined) {
    const errors = outcomes.map((each): unknown => each.status === 'rejected' && each.reason);
    // A refusal tells more than a dead entry.
    throw errors.find((error) => isElectorError(error, 'ETCD_REFUSED')) ?? errors[0];
  }
  const stranger = others.find(({ read }) => read.clusterId !== first.read.clusterId);
  if (stranger === undefined) return first;
  const message = `--etcd: ${first.endpoint} and ${stranger.endpoint} belong to different clusters, so nothing was changed: name only members of one`;
  throw new ProcessError('FAILED', message);
}

function describe(read: KeysRead, atLeast: number): RaiseAnswer {
  const verdict = judgeLineage(read, { accepted: undefined, gossip: undefined });
  const lineageBefore = readMark(read.markKey?.value ?? '')?.lineage;
  const isWanted = verdict.kind === 'lost' || atLeast > (lineageBefore ?? 0);
  const raisedTo = isWanted ? Math.max(atLeast, (lineageBefore ?? 0) + 1) : 0;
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
