/** An etcd that requires authentication: TLS with client certificates, and users with passwords. */
import { startEtcd, type EtcdServer, type TlsFiles } from '@herald/testbed';
import type { TemporaryCertificates } from './temporary-certificates.ts';

/** A user with access to Herald's keys. */
export const etcdUser = { username: 'herald', password: 'not-a-secret:äöü' };

export interface GuardedEtcd {
  readonly etcd: EtcdServer;
  /** What a client of it needs. */
  readonly files: TlsFiles;
}

export async function startGuardedEtcd(certificates: TemporaryCertificates): Promise<GuardedEtcd> {
  const server = await certificates.write('etcd', { hosts: ['127.0.0.1', 'localhost'] });
  const { files } = await certificates.write('etcd-client', { hosts: ['herald'] });
  const etcd = await startEtcd({ tls: { server: server.files, client: files } });
  try {
    await etcd.admitOnly(etcdUser, 'herald/');
  } catch (error) {
    await etcd[Symbol.asyncDispose]();
    throw error;
  }
  return { etcd, files };
}
