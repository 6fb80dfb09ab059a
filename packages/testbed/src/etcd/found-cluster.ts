/** Stands in for `herald init` where a test is about something else. It needs neither keys nor a process of Herald. */
import type { EtcdServer } from './etcd-server.ts';

/** Does nothing if the cluster exists. */
export async function foundCluster(
  etcd: Pick<EtcdServer, 'ctl'>,
  cluster: string,
  prefix = 'herald',
): Promise<void> {
  const key = `${prefix}/${cluster}/.lineage`;
  const read = await etcd.ctl('get', key, '--write-out=json');
  if (read.includes('"kvs"')) return;
  const [, clusterId] = /"cluster_id":(\d+)/.exec(read) ?? [];
  await etcd.ctl('put', key, JSON.stringify({ herald: 1, lineage: 0, clusterId, installation: 1 }));
}
