/**
 * An elector and a node as real processes, with certificates, signing keys and an etcd that requires authentication. It
 * also does what an operator does: it replaces files, sends SIGHUP, and runs the `herald` command.
 */
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createOperator } from '@herald/client';
import { parseClusterName, parseNodeId } from '@herald/core';
import {
  foundCluster,
  eventually,
  patienceMs,
  runHerald,
  startHerald,
  type TlsFiles,
  type EndedProgram,
  type Program,
} from '@herald/testbed';
import { TlsKeeper, type ElectionStatus, type KeyPairPem, type PeerRole } from '@herald/wire';
import { TemporaryCertificates, tlsFlags } from './temporary-certificates.ts';
import { etcdUser, startGuardedEtcd, type GuardedEtcd } from './guarded-etcd.ts';

/** Turns off the plain text that tests use by default. */
const env = { HERALD_INSECURE: '' };

export class SecuredCluster implements AsyncDisposable {
  static readonly election = 'payments';
  readonly name = 'secured';
  readonly certificates: TemporaryCertificates;
  readonly #guarded: GuardedEtcd;
  /** In the order in which they were started: the elector, the node. */
  readonly programs: Program[] = [];

  private constructor(certificates: TemporaryCertificates, guarded: GuardedEtcd) {
    this.certificates = certificates;
    this.#guarded = guarded;
  }

  /** The elector signs with `key`, and all trust it alone. */
  static async start(key: KeyPairPem): Promise<SecuredCluster> {
    const certificates = await TemporaryCertificates.create(parseClusterName('secured'));
    const cluster = new SecuredCluster(certificates, await startGuardedEtcd(certificates));
    try {
      await cluster.writeKeys(key);
      await foundCluster(cluster.#guarded.etcd, cluster.name);
      await cluster.replace('password', `${etcdUser.password}\n`);
      await cluster.#start(await cluster.electorWords('elector', 'password'));
      const join = ['--join', cluster.addressOf('elector')];
      await cluster.#start(['node', ...(await cluster.#memberFlags('node', 'node')), ...join]);
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  addressOf(kind: 'elector' | 'node'): string {
    const [elector, node] = this.programs;
    const program = kind === 'elector' ? elector : node;
    return String(program?.loggedSoFar(`${kind} ready`)[0]?.['address']);
  }

  path(name: string): string {
    return join(this.certificates.folder, name);
  }

  /** Replaces a file by a rename, as a deployment does, so that no reader sees half of it. */
  async replace(name: string, contents: string): Promise<void> {
    await writeFile(this.path(`${name}.next`), contents, { mode: 0o600 });
    await rename(this.path(`${name}.next`), this.path(name));
  }

  /** Writes the elector's signing key, and makes it the only trusted key. */
  async writeKeys({ signingKey, trustedKey }: KeyPairPem): Promise<void> {
    await this.replace('trusted.pem', trustedKey);
    await this.replace('signing.key', signingKey);
  }

  /** Changes files, and waits until each process reports that it has replaced or refused them. */
  async reload(outcome: 'replaced' | 'refused', change: () => Promise<unknown>): Promise<void> {
    const series = new RegExp(`^herald_reloads_total{outcome="${outcome}"}`);
    const counts = (): Promise<readonly number[]> =>
      Promise.all(this.programs.map((program) => this.metric(program, series)));
    const before = await counts();
    await change();
    for (const program of this.programs) program.signal('SIGHUP');
    await eventually(
      `all processes to have ${outcome} the files`,
      async () => (await counts()).every((count, index) => count > (before[index] ?? 0)),
      { timeoutMs: patienceMs },
    );
  }

  /** The value of the first series that matches; 0 while there is none. */
  async metric(program: Program, series: RegExp): Promise<number> {
    const metrics = await (await fetch(`${httpOf(program)}/metrics`)).text();
    const line = metrics.split('\n').find((each) => series.test(each));
    return Number(line?.split(' ').at(-1) ?? 0);
  }

  /** The certificate and key for a party of this role. */
  async keeper(role: PeerRole): Promise<TlsKeeper> {
    return new TlsKeeper((await this.certificates.issue(role)).material);
  }

  /** The elector's status in the election. */
  async status(): Promise<ElectionStatus | undefined> {
    const tls = await this.keeper('operator');
    await using operator = createOperator({ elector: this.addressOf('elector'), tls });
    return (await operator.status({ election: SecuredCluster.election })).elections[0];
  }

  /** Runs `herald` with the certificate of that role. */
  async herald(role: 'client' | 'operator', ...words: readonly string[]): Promise<EndedProgram> {
    return this.heraldWith((await this.certificates.issue(role)).files, ...words);
  }

  heraldWith(files: TlsFiles | undefined, ...words: readonly string[]): Promise<EndedProgram> {
    const trusted = ['--trusted-keys', this.path('trusted.pem')];
    return runHerald(
      [...words, ...(files === undefined ? [] : [...tlsFlags(files), ...trusted])],
      env,
    );
  }

  async electorWords(id: string, passwordFile: string): Promise<readonly string[]> {
    const { etcd, files } = this.#guarded;
    return [
      ...['elector', ...(await this.#memberFlags('elector', id))],
      ...['--election', SecuredCluster.election, '--ttl', '10s'],
      ...['--signing-key', this.path('signing.key'), '--etcd', etcd.endpoint],
      ...['--etcd-ca', files.ca, '--etcd-cert', files.cert, '--etcd-key', files.key],
      ...['--etcd-username', etcdUser.username, '--etcd-password-file', this.path(passwordFile)],
    ];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const program of this.programs.toReversed()) await program[Symbol.asyncDispose]();
    await this.#guarded.etcd[Symbol.asyncDispose]();
    await this.certificates[Symbol.asyncDispose]();
  }

  async #memberFlags(role: 'elector' | 'node', id: string): Promise<readonly string[]> {
    const { files } = await this.certificates.issue(role, parseNodeId(id));
    return [
      ...['--id', id, '--cluster', this.name, '--log-level', 'trace'],
      ...['--listen', '127.0.0.1:0', '--http-listen', '127.0.0.1:0'],
      ...[...tlsFlags(files), '--trusted-keys', this.path('trusted.pem')],
    ];
  }

  async #start(words: readonly string[]): Promise<void> {
    const program = startHerald(words, env);
    this.programs.push(program);
    await program.logged('HTTP server ready');
  }
}

/** Where it answers over HTTP. */
export function httpOf(program: Program): string {
  return String(program.loggedSoFar('HTTP server ready')[0]?.['url']);
}
