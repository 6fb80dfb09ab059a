/** The keys of the production setting. One host makes them, and each other host gets only the folder of its role. */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Host } from '@herald/testbed/hosts';

/** Where a host has this key folder. */
export function keysOf(holder: string): string {
  return `/etc/herald/${holder}`;
}

/** Makes the next `herald certs` renew them, although they are far from their expiry. */
export async function removeCertificates(issued: string): Promise<void> {
  for (const holder of await readdir(issued)) {
    for (const file of ['cert.pem', 'etcd.pem'])
      await rm(join(issued, holder, file), { force: true });
  }
}

export class ProductionKeys {
  readonly maker: Host;
  readonly #flags: readonly string[];
  readonly #holders = new Map<Host, string>();

  /** @param flags The flags of `herald certs`. */
  constructor(maker: Host, flags: readonly string[]) {
    this.maker = maker;
    this.#flags = flags;
  }

  /** A holder's folder at the maker. */
  issued(holder = ''): string {
    return join(this.maker.home, 'keys', holder);
  }

  /** The arguments of `herald` that make the keys. */
  get command(): readonly string[] {
    return ['certs', ...this.#flags, '--out', this.issued()];
  }

  async issue(): Promise<void> {
    await this.maker.output(['herald', ...this.command]);
  }

  async give(holder: string, host: Host): Promise<void> {
    this.#holders.set(host, holder);
    await host.receive(this.issued(holder), keysOf(holder));
  }

  async renew(): Promise<void> {
    await removeCertificates(this.issued());
    await this.issue();
    for (const [host, holder] of this.#holders) await this.give(holder, host);
  }
}
