/** The keys of a day. `herald certs` writes them into one folder, from which they are copied to their holders. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { eventually } from '@herald/testbed';
import type { StartEtcdOptions } from '@herald/testbed';

type Herald = (...words: readonly string[]) => Promise<void>;

export class Keys {
  readonly #issued: string;
  readonly #held: string;
  readonly #etcdHost: string;
  readonly #herald: Herald;

  constructor(folder: string, etcdHost: string, herald: Herald) {
    this.#issued = join(folder, 'issued');
    this.#held = join(folder, 'held');
    this.#etcdHost = etcdHost;
    this.#herald = herald;
  }

  /** A holder's folder, or a file in it. */
  of(holder: string, file = ''): string {
    return join(this.#held, holder, file);
  }

  get etcdTls(): NonNullable<StartEtcdOptions['tls']> {
    const host = this.#etcdHost;
    const ca = this.of(host, 'ca.pem');
    return {
      server: { ca, cert: this.of(host, 'cert.pem'), key: this.of(host, 'cert.key') },
      client: { ca, cert: this.of('elector', 'etcd.pem'), key: this.of('elector', 'etcd.key') },
    };
  }

  async issue(): Promise<void> {
    await this.#herald(
      'certs',
      '--cluster',
      'day',
      '--etcd',
      this.#etcdHost,
      '--out',
      this.#issued,
    );
    cpSync(this.#issued, this.#held, { recursive: true });
  }

  /** Removes the certificates first, because `herald certs` keeps those that are far from their expiry. */
  async renew(): Promise<void> {
    for (const holder of readdirSync(this.#issued)) {
      for (const file of ['cert.pem', 'etcd.pem'])
        rmSync(join(this.#issued, holder, file), { force: true });
    }
    await this.issue();
  }

  /** Waits until the member presents the certificate that is now in its holder's folder. */
  async untilPresented(
    holder: string,
    place: { readonly host: string; readonly port: number },
  ): Promise<void> {
    const wanted = new X509Certificate(readFileSync(this.of(holder, 'cert.pem')));
    const [ca, cert, key] = ['ca.pem', 'cert.pem', 'cert.key'].map((file) =>
      readFileSync(this.of('client', file)),
    );
    const isPresented = async (): Promise<boolean> => {
      const socket = connect({
        ...place,
        ca,
        cert,
        key,
        servername: 'herald',
        ALPNProtocols: ['h2'],
      });
      await once(socket, 'secureConnect');
      const { fingerprint256 } = socket.getPeerCertificate();
      socket.destroy();
      return fingerprint256 === wanted.fingerprint256;
    };
    await eventually(`${place.host} to use its new certificate`, isPresented, { pollMs: 1_000 });
  }
}
