/** Asks etcd in place of an elector, for `herald runs` and `herald history` when none is running. */
import type { ClusterName, ElectionName } from '@herald/core';
import { identityOf } from '@herald/gossip-node/command';
import { ProcessError, visibleText } from '@herald/program';
import type { History, JobInfo, JobOrderRequest, ListedJob } from '@herald/wire';
import { directlyBelow, formatClusterPath } from '../campaign/candidate.ts';
import { processClock } from '../time/clock.ts';
import { defaults } from '../config.ts';
import { isElectorError } from '../errors.ts';
import { Etcd } from '../etcd/etcd.ts';
import { historyPrefix, readHistory } from '../history/index.ts';
import { forgetRuns, giveOrder, jobsPrefix, listJobs, readJobInfo } from '../jobs/index.ts';
import { markKey } from '../lineage/index.ts';
import { etcdAccess, openEtcdKeys } from './etcd-files.ts';
import type { EtcdCommandOptions } from './etcd-options.ts';
import { operatorName } from './operator-name.ts';

/** The operations that those commands use. */
export interface StoredInEtcd {
  /** The names of the elections that have a history or a job. A name can appear twice. */
  elections(): Promise<readonly string[]>;
  history(election: ElectionName): Promise<History>;
  jobs(): Promise<readonly ListedJob[]>;
  job(election: ElectionName): Promise<JobInfo>;
  forgetRuns(election: ElectionName): Promise<JobInfo>;
  orderJob(request: JobOrderRequest): Promise<JobInfo>;
}

export async function askEtcdDirectly<Answer>(
  options: EtcdCommandOptions & { readonly cluster: ClusterName | undefined },
  ask: (etcd: StoredInEtcd, cluster: ClusterName) => Promise<Answer>,
): Promise<Answer> {
  using keys = openEtcdKeys(options);
  const { cluster } = identityOf({ ...options, id: undefined }, keys.tls?.identity, 0);
  const { etcdCallTimeoutMs: callTimeoutMs } = defaults;
  const access = etcdAccess(options, keys);
  using etcd = new Etcd({
    endpoints: options.etcd,
    access,
    callTimeoutMs,
    random: Math.random,
  });
  const asked = { clusterPath: formatClusterPath(options.prefix, cluster), etcd };
  const by = operatorName(keys.tls?.identity.name);
  try {
    return await ask(
      {
        elections: () => listElections(asked),
        history: (election) => readHistory({ ...asked, election }, processClock.dayMs()),
        jobs: () => listJobs(asked),
        job: (election) => readJobInfo({ ...asked, election }),
        forgetRuns: (election) => forgetRuns({ ...asked, election }, processClock.dayMs()),
        orderJob: ({ election, order }) =>
          giveOrder({ ...asked, election }, order, { by, atMs: processClock.dayMs() }),
      },
      cluster,
    );
  } catch (error) {
    if (!isElectorError(error)) throw error;
    const isAway = isElectorError(error, 'ETCD_UNREACHABLE', 'ETCD_TIMEOUT');
    const code = isAway ? 'DEPENDENCY_UNAVAILABLE' : 'FAILED';
    throw new ProcessError(code, `--etcd: ${error.message}`);
  }
}

async function listElections(asked: { clusterPath: string; etcd: Etcd }): Promise<string[]> {
  const { clusterPath, etcd } = asked;
  const prefixes = [historyPrefix(clusterPath), jobsPrefix(clusterPath)];
  const { keys } = await etcd.readKeys(markKey(clusterPath), prefixes);
  return prefixes.flatMap((prefix) =>
    directlyBelow(prefix, keys).map(({ key }) => visibleText(key.slice(prefix.length))),
  );
}
