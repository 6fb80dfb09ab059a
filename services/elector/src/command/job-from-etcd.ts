/** Reads and changes jobs directly in etcd, for `herald runs` when no elector is running. */
import type { ClusterName, ElectionName } from '@herald/core';
import { identityOf } from '@herald/gossip-node/command';
import { ProcessError } from '@herald/program';
import type { JobInfo, JobOrderRequest, ListedJob } from '@herald/wire';
import { formatClusterPath } from '../campaign/candidate.ts';
import { processClock } from '../time/clock.ts';
import { defaults } from '../options/config.ts';
import { isElectorError } from '../errors.ts';
import { Etcd } from '../etcd/etcd.ts';
import { forgetRuns, giveOrder, listJobs, readJobInfo } from '../jobs/index.ts';
import { etcdAccess, openEtcdKeys } from './etcd-files.ts';
import type { EtcdCommandOptions } from './etcd-options.ts';
import { operatorName } from './operator-name.ts';

/** The operations that `herald runs` uses. */
export interface JobsInEtcd {
  jobs(): Promise<readonly ListedJob[]>;
  job(election: ElectionName): Promise<JobInfo>;
  forgetRuns(election: ElectionName): Promise<JobInfo>;
  orderJob(request: JobOrderRequest): Promise<JobInfo>;
}

export async function askEtcdAboutJobs<Answer>(
  options: EtcdCommandOptions & { readonly cluster: ClusterName | undefined },
  ask: (etcd: JobsInEtcd, cluster: ClusterName) => Promise<Answer>,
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
