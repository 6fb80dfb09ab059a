/**
 * The payments example in its own namespace, installed with the commands of docs/DEPLOY.md. It has a caller, and its
 * etcd, database and bank run on this machine.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import {
  eventually,
  foundCluster,
  heraldProgram,
  portOf,
  startEtcd,
  temporaryFolder,
  type EtcdMember,
} from '@herald/testbed';
import { findPostgres, postgresAdvice, withPostgres } from '../../payments/postgres.ts';
import { ownBuild } from '../earlier-build.ts';
import {
  isReady,
  machinesOf,
  Namespace,
  rolloutLimits,
  type Cluster,
  type Pod,
} from './cluster.ts';
import { Page } from './page.ts';
import { commandOf, Traffic } from './traffic.ts';

export interface Payments {
  readonly namespace: Namespace;
  readonly traffic: Traffic;
  readonly etcd: EtcdMember;
  readonly pods: () => Promise<readonly Pod[]>;
  /** Waits until three replicas are ready, and calls are served. */
  readonly settle: () => Promise<void>;
}

const exampleImage = 'registry.example.com/payments:1.0';

/** Calls `use` once calls are served, and removes everything afterwards. */
export async function withPayments(
  cluster: Cluster,
  use: (payments: Payments) => Promise<void>,
): Promise<void> {
  const { host } = cluster;
  const postgres = findPostgres();
  assert.ok(postgres !== undefined, `PostgreSQL is missing: ${postgresAdvice}`);
  const [machine] = await machinesOf(cluster, 1);
  await using folder = await temporaryFolder('herald-kubernetes');
  await using namespace = await Namespace.create(cluster, folder.path);
  const restricted = 'pod-security.kubernetes.io/enforce=restricted';
  await namespace.kubectl('label', 'namespace', namespace.name, restricted);

  await namespace.shell(
    `'${process.execPath}' '${heraldProgram()}' certs --cluster prod --etcd '${host}'`,
  );
  const filesOf = (holder: string, ca: string, name: string) => {
    const path = (file: string): string => join(folder.path, 'keys', holder, file);
    return { ca: path(ca), cert: path(`${name}.pem`), key: path(`${name}.key`) };
  };
  const tls = {
    server: filesOf(host, 'ca.pem', 'cert'),
    client: filesOf('elector', 'etcd-ca.pem', 'etcd'),
  };
  await using etcd = await startEtcd({ host, tls });
  await foundCluster(etcd, 'prod');
  await using bank = createServer((_, answer) => answer.end());
  await once(bank.listen(0, host), 'listening');

  const pods = (): Promise<readonly Pod[]> =>
    namespace.list('pods', '--selector=app.kubernetes.io/name=payments');
  const useDatabase = async (url: string): Promise<void> => {
    await install(
      namespace,
      cluster,
      `CLONE='${ownBuild.folder}' HERALD_ETCD='${etcd.endpoint}' DATABASE_URL='${url}'
      BANK_URL=http://${host}:${portOf(bank)}/transfers`,
    );
    await namespace.kubectl('create', 'secret', 'generic', 'caller', '--from-file=keys/client');
    await using traffic = await Traffic.start(namespace, machine, await callerOf(cluster));
    const settle = async (): Promise<void> => {
      const areReady = async (): Promise<boolean> => (await pods()).filter(isReady).length === 3;
      await eventually('three replicas to be ready', areReady, rolloutLimits);
      await traffic.served();
    };
    await settle();
    await use({ etcd: etcd.members[0]!, namespace, pods, settle, traffic });
  };
  await withPostgres(postgres, useDatabase, host);
}

async function install(namespace: Namespace, cluster: Cluster, variables: string): Promise<void> {
  const page = await Page.read('The library on Kubernetes');
  // The cluster was given its image, so nothing is built.
  const run = (script: string): Promise<string> =>
    namespace.shell(`${variables}\ndocker() { :; }\n${script}`);
  await run('psql "$DATABASE_URL" -v ON_ERROR_STOP=1 -f "$CLONE"/examples/payments/schema.sql');
  await run(page.block(`docker build --tag ${exampleImage}`));
  const path = join(namespace.folder, 'kubernetes.yaml');
  const manifest = await readFile(path, 'utf8');
  await writeFile(path, manifest.replace(exampleImage, cluster.paymentsImage));
  try {
    assert.match(await run(page.block('kubectl apply')), /^payments-\d\S* +leading/m);
  } catch (error) {
    throw new Error(`the installation failed\n${await namespace.describe()}`, { cause: error });
  }
}

async function callerOf({ paymentsImage: image }: Cluster): Promise<object> {
  const caller = {
    name: 'caller',
    image,
    command: await commandOf('payer'),
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
    volumeMounts: [{ name: 'keys', mountPath: '/keys' }],
  };
  return {
    containers: [caller],
    securityContext: {
      runAsNonRoot: true,
      runAsUser: 1000,
      fsGroup: 1000,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    volumes: [{ name: 'keys', secret: { secretName: 'caller', defaultMode: 0o440 } }],
  };
}
