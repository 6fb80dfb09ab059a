/** Creates keys, because Herald is measured the way it runs in production. */
import { runHerald, TestbedError, type TlsFiles } from '@herald/testbed';

/** Writes the key folders of a cluster into `folder`: `elector`, `node`, `client` and `operator`. */
export async function makeKeys(folder: string, ...flags: string[]): Promise<string> {
  const { exit, stderr } = await runHerald([
    'certs',
    '--cluster',
    'bench',
    '--out',
    folder,
    ...flags,
  ]);
  if (exit !== 0) throw new TestbedError('failed', `herald certs: ${stderr}`);
  return folder;
}

/** Writes certificates for an etcd on this machine, and for its clients, into `folder`. */
export async function makeEtcdKeys(folder: string): Promise<Record<'server' | 'client', TlsFiles>> {
  await makeKeys(folder, '--etcd', 'etcd');
  const ca = `${folder}/elector/etcd-ca.pem`;
  const files = (stem: string) => ({
    ca,
    cert: `${folder}/${stem}.pem`,
    key: `${folder}/${stem}.key`,
  });
  return { server: files('etcd/cert'), client: files('elector/etcd') };
}

/** For `startHerald`, whose programs otherwise speak plain text. */
export function keyVariables(keys: string, holder: 'elector' | 'node'): Record<string, string> {
  return { HERALD_INSECURE: 'false', HERALD_KEYS: `${keys}/${holder}` };
}
