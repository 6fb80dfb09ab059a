/** Asks etcd itself about a job: for `herald runs`, where no elector runs. */
import type { ClusterName, ElectionName } from '@herald/core';
import { identityOf } from '@herald/gossip-node/command';
import { ProcessError } from '@herald/program';
import type { JobInfo } from '@herald/wire';
import { formatClusterPath } from '../campaign/candidate.ts';
import { processClock } from '../clock.ts';
import { defaults } from '../config.ts';
import { isElectorError } from '../errors.ts';
import { Etcd } from '../etcd/etcd.ts';
import { forgetRuns, readJobInfo } from '../jobs/index.ts';
import { etcdAccess, openEtcdKeys } from './etcd-files.ts';
import type { EtcdCommandOptions } from './etcd-options.ts';

export async function readOrForgetRuns(
  options: EtcdCommandOptions & { readonly cluster: ClusterName | undefined },
  election: ElectionName,
  { forget }: { readonly forget: boolean },
): Promise<JobInfo> {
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
  const asked = { clusterPath: formatClusterPath(options.prefix, cluster), election, etcd };
  try {
    return await (forget ? forgetRuns(asked, processClock.dayMs()) : readJobInfo(asked));
  } catch (error) {
    if (!isElectorError(error)) throw error;
    const isAway = isElectorError(error, 'ETCD_UNREACHABLE', 'ETCD_TIMEOUT');
    const code = isAway ? 'DEPENDENCY_UNAVAILABLE' : 'FAILED';
    throw new ProcessError(code, `--etcd: ${error.message}`);
  }
}
