/** Certificates for tests, in a temporary folder that is removed when the process exits. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CertificateAuthority, type CertificateRequest } from '@herald/certs';
import type { ClusterName, NodeId } from '@herald/core';
import { temporaryFolder, type TemporaryFolder, type TlsFiles } from '@herald/testbed';
import { formatPeerIdentity, type PeerRole, type TlsMaterial } from '@herald/wire';

/** One party's certificate, as contents for this process and as files for other processes. */
export interface Issued {
  readonly material: TlsMaterial;
  readonly files: TlsFiles;
}

export class TemporaryCertificates implements AsyncDisposable {
  readonly authority: CertificateAuthority;
  readonly #cluster: ClusterName;
  readonly #folder: TemporaryFolder;

  private constructor(
    cluster: ClusterName,
    authority: CertificateAuthority,
    folder: TemporaryFolder,
  ) {
    this.#cluster = cluster;
    this.authority = authority;
    this.#folder = folder;
  }

  static async create(cluster: ClusterName): Promise<TemporaryCertificates> {
    const authority = await CertificateAuthority.create();
    const folder = await temporaryFolder('herald-certificates');
    await writeFile(join(folder.path, 'ca.pem'), authority.ca);
    return new TemporaryCertificates(cluster, authority, folder);
  }

  get folder(): string {
    return this.#folder.path;
  }

  /** Issues a certificate of the cluster. Without a name, it is valid for any member of that role. */
  issue(role: PeerRole, name?: NodeId): Promise<Issued> {
    const identity = { cluster: this.#cluster, role, ...(name !== undefined && { name }) };
    const label = name === undefined ? role : `${role}-${name}`;
    return this.write(label, { uris: [formatPeerIdentity(identity)] });
  }

  /** Any certificate, in the files `LABEL.pem` and `LABEL.key`; replaces those of before. */
  async write(label: string, request: CertificateRequest): Promise<Issued> {
    const { cert, key } = await this.authority.issue(request);
    const files: TlsFiles = {
      ca: join(this.folder, 'ca.pem'),
      cert: join(this.folder, `${label}.pem`),
      key: join(this.folder, `${label}.key`),
    };
    await writeFile(files.key, key, { mode: 0o600 });
    await writeFile(files.cert, cert);
    return { material: { ca: this.authority.ca, cert, key }, files };
  }

  [Symbol.asyncDispose](): PromiseLike<void> {
    return this.#folder[Symbol.asyncDispose]();
  }
}

/** The flags that pass these files to a Herald process. */
export function tlsFlags({ ca, cert, key }: TlsFiles): readonly string[] {
  return ['--tls-ca', ca, '--tls-cert', cert, '--tls-key', key];
}
