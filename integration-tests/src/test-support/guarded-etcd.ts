/** An etcd that requires authentication: TLS with client certificates, and users with passwords. */
import { startEtcd, type EtcdServer, type TlsFiles } from '@herald/testbed';
import type { Issued, TemporaryCertificates } from './temporary-certificates.ts';

/** A user with access to Herald's keys. */
export const etcdUser = { username: 'herald', password: 'not-a-secret:äöü' };

export interface GuardedEtcd {
  readonly etcd: EtcdServer;
  /** What a client of it needs. */
  readonly files: TlsFiles;
}

/** The certificates of etcd and of its clients. */
export async function issueForEtcd(
  certificates: TemporaryCertificates,
): Promise<Record<'client' | 'server', Issued>> {
  return {
    server: await certificates.write('etcd', { hosts: ['127.0.0.1', 'localhost'] }),
    client: await certificates.write('etcd-client', { hosts: ['herald'] }),
  };
}

export async function startGuardedEtcd(certificates: TemporaryCertificates): Promise<GuardedEtcd> {
  const { client, server } = await issueForEtcd(certificates);
  const { files } = client;
  const etcd = await startEtcd({ tls: { server: server.files, client: files } });
  try {
    await etcd.admitOnly(etcdUser, 'herald/');
  } catch (error) {
    await etcd[Symbol.asyncDispose]();
    throw error;
  }
  return { etcd, files };
}
