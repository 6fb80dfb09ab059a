/** Asks etcd in place of an elector, for `herald runs` and `herald history` when none is running. */
import type { ClusterName, ElectionName } from '@herald/core';
import { identityOf } from '@herald/gossip-node/command';
import { ProcessError, visibleText } from '@herald/program';
import {
  forOperator,
  type History,
  type JobInfo,
  type JobOrderRequest,
  type ListedJob,
} from '@herald/wire';
import { directlyBelow, formatClusterPath } from '../candidates/candidate.ts';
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

export interface StoredInEtcd {
  /** The names of the elections that have a history or a job. A name can appear twice. */
  elections(): Promise<readonly string[]>;
  history(election: ElectionName): Promise<History>;
  jobs(): Promise<readonly ListedJob[]>;
  job(election: ElectionName): Promise<JobInfo>;
  forgetRuns(election: ElectionName): Promise<JobInfo>;
  orderJob(request: JobOrderRequest): Promise<JobInfo>;
}

export type AskedEtcdOptions = EtcdCommandOptions & { readonly cluster: ClusterName | undefined };

export function askEtcdDirectly<Answer>(
  options: AskedEtcdOptions,
  ask: (etcd: StoredInEtcd, cluster: ClusterName) => Promise<Answer>,
): Promise<Answer> {
  return withEtcd(options, (open, cluster, by) => {
    const etcd = open(options.etcd);
    const asked = { clusterPath: formatClusterPath(options.prefix, cluster), etcd };
    const stored: StoredInEtcd = {
      elections: () => listElections(asked),
      history: (election) =>
        readHistory({ ...asked, election }, processClock.dayMs()).then(forOperator),
      jobs: () => listJobs(asked).then(forOperator),
      job: (election) => readJobInfo({ ...asked, election }).then(forOperator),
      forgetRuns: (election) => forgetRuns({ ...asked, election }, processClock.dayMs()),
      orderJob: ({ election, order }) =>
        giveOrder({ ...asked, election }, order, { by, atMs: processClock.dayMs() }),
    };
    return ask(stored, cluster);
  });
}

/**
 * Lets `use` open clients of etcd with a command's keys, and closes them afterwards.
 *
 * @throws ProcessError in place of an `ElectorError`
 */
export async function withEtcd<Answer>(
  options: AskedEtcdOptions,
  use: (
    open: (endpoints: readonly string[]) => Etcd,
    cluster: ClusterName,
    operator: string,
  ) => Promise<Answer>,
): Promise<Answer> {
  using keys = openEtcdKeys(options);
  const { cluster } = identityOf({ ...options, id: undefined }, keys.tls?.identity, 0);
  const { etcdCallTimeoutMs: callTimeoutMs } = defaults;
  const access = etcdAccess(options, keys);
  using opened = new DisposableStack();
  const open = (endpoints: readonly string[]): Etcd =>
    opened.use(new Etcd({ endpoints, access, callTimeoutMs, random: Math.random }));
  try {
    return await use(open, cluster, operatorName(keys.tls?.identity.name));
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
