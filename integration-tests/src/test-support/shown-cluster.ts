/** An elector with a job, and a node, for the reference to describe. */
import { join } from 'node:path';
import { parseClusterName, parseNodeId } from '@herald/core';
import { runCommand } from '@herald/elector/command';
import { nodeCommand } from '@herald/gossip-node/command';
import { writeClusterKeys } from '@herald/certs';
import { heraldWith, ProgramHere } from '@herald/program/test-support';
import { foundCluster, eventually, startEtcd, temporaryFolder } from '@herald/testbed';

const anywhere = ['--listen', '--http-listen', '--dns-listen'].flatMap((flag) => [
  flag,
  '127.0.0.1:0',
]);

interface ShownCluster {
  /** The Prometheus metrics of each process. */
  readonly metrics: { readonly elector: string; readonly node: string };
  /** Where the elector answers. */
  readonly address: string;
  /** Folder with the keys of an operator. */
  readonly keys: string;
}

/** Calls `look` when the leader's first renewal has reached both. */
export async function showCluster<T>(look: (cluster: ShownCluster) => Promise<T>): Promise<T> {
  await using folder = await temporaryFolder('herald-metrics');
  await writeClusterKeys({
    folder: folder.path,
    cluster: parseClusterName('metrics'),
    electors: [parseNodeId('a')],
    etcd: [],
    // They end soon, so that both members have a condition, and its metric shows its labels.
    validForMs: 600_000,
  });
  await using etcd = await startEtcd();
  await foundCluster(etcd, 'metrics');
  await using elector = new ProgramHere(heraldWith(runCommand), [
    ...['run', '--keys', join(folder.path, 'a'), ...anywhere, '--log-level', 'info'],
    ...['--election', 'payments', '--etcd', etcd.endpoint],
    ...['--schedule', '0 0 1 1 *', '--', 'true'],
  ]);
  const { address } = await elector.logged('elector ready');
  await using node = new ProgramHere(heraldWith(nodeCommand), [
    ...['node', '--keys', join(folder.path, 'node'), ...anywhere],
    ...['--id', 'n', '--join', String(address)],
  ]);
  return await look({
    metrics: { elector: await metricsOf(elector), node: await metricsOf(node) },
    address: String(address),
    keys: join(folder.path, 'operator'),
  });
}

async function metricsOf(program: ProgramHere): Promise<string> {
  const { url } = await program.logged('HTTP server ready');
  return eventually(`the leader's renewal at the ${program.name}`, async () => {
    const text = await (await fetch(`${String(url)}/metrics`)).text();
    // The first news, and the first renewal.
    return text.includes('herald_news_hops_count{kind="renewal"}') && text;
  });
}
