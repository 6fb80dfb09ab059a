/**
 * A real etcd that a test may do anything to: stop it, kill it, pause it, throw its data away, restore a backup, ask its
 * clients who they are. It has one member or three, and leaves nothing behind.
 */
import { randomUUID } from 'node:crypto';
import { cp, rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { eventually } from '../eventually.ts';
import type { WaitLimits } from '../eventually.ts';
import { takeFreePorts } from '../network/free-ports.ts';
import { countConnectionsFrom } from '../program/processes.ts';
import { temporaryFolder } from '../program/temporary-folder.ts';
import { TestbedError } from '../testbed-error.ts';
import { ask } from './ask-etcd.ts';
import type { EtcdCredentials, EtcdUser, TlsFiles } from './ask-etcd.ts';
import { EtcdCluster } from './etcd-cluster.ts';
import type { EtcdParts } from './etcd-cluster.ts';
import { EtcdMember } from './etcd-member.ts';
import { etcdEnvironment, runEtcdTool } from './etcdctl.ts';
import { findEtcd } from './find-etcd.ts';
import type { EtcdSource } from './find-etcd.ts';

const loopback = '127.0.0.1';
/** Somebody may take a port between the moment when it was found free and etcd's start. */
const attemptsMax = 5;
/** The least: etcd's own choice keeps a core busy for a tenth of a second at each authentication. */
const bcryptCost = 4;

/** What etcd makes its cluster id from, until it is told another one. */
const firstToken = 'first';

/** etcd wants one of that name, who may do everything. */
const root: EtcdUser = { username: 'root', password: 'not-a-secret' };

type BinarySource = Extract<EtcdSource, { kind: 'binary' }>;

export interface StartEtcdOptions {
  /** A cluster of one (default), or of three, which survives the loss of one. */
  readonly members?: 1 | 3;
  /**
   * The folder with the programs of another version: etcd, etcdctl and, from 3.6 on, etcdutl. Default: ETCD_PROGRAMS, or
   * what is on the PATH or in the cache.
   */
  readonly programs?: string | undefined;
  /** Where it listens; default: 127.0.0.1. Machines of a test's own network reach that network's `address`. */
  readonly host?: string;
  /** Where clients find the first member; default: a free one. */
  readonly port?: number;
  /** More flags for each member, such as `--election-timeout=5000`. */
  readonly flags?: readonly string[];
  /** With them it speaks TLS, and only to clients with a certificate of the same authority. */
  readonly tls?: { readonly server: TlsFiles; readonly client: TlsFiles };
  /** Default: what is found. */
  readonly source?: BinarySource;
  readonly env?: NodeJS.ProcessEnv;
  /** Told before something is done that takes long. */
  readonly log?: ((line: string) => void) | undefined;
  /** Ends the start. */
  readonly signal?: AbortSignal | undefined;
}

/** Resolves when every member answers. */
export async function startEtcd(options: StartEtcdOptions = {}): Promise<EtcdServer> {
  const { signal, log, env: given = process.env, programs = given['ETCD_PROGRAMS'] } = options;
  const searched = etcdEnvironment(given, programs);
  const source = options.source ?? (await findPrograms(searched, programs, { signal, log }));
  // The tools beside it come first: those on the PATH may be of an etcd that is too old.
  const env = etcdEnvironment(given, dirname(source.path));
  for (let attempt = 1; ; attempt++) {
    const server = await EtcdServer.prepare(source, env, options);
    try {
      await server.resume({ signal });
      return server;
    } catch (error) {
      await server[Symbol.asyncDispose]();
      const isTaken = error instanceof Error && error.message.includes('address already in use');
      if (!isTaken || attempt === attemptsMax) throw error;
    }
  }
}

/** By the PATH that they are on. Looking for them starts three processes, and tests start many an etcd. */
const foundPrograms = new Map<string | undefined, EtcdSource>();

async function findPrograms(
  env: NodeJS.ProcessEnv,
  folder: string | undefined,
  options: Pick<StartEtcdOptions, 'log' | 'signal'>,
): Promise<BinarySource> {
  const source =
    foundPrograms.get(env['PATH']) ?? (await findEtcd(env, { ...options, programs: true }));
  foundPrograms.set(env['PATH'], source);
  if (source.kind === 'binary' && source.path.startsWith(folder ? resolve(folder) : '')) {
    return source;
  }
  throw new TestbedError('bad-input', `ETCD_PROGRAMS: no etcd runs from ${folder ?? ''}`);
}

interface MemberLayout {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly dataFolder: string;
}

/** What stays the same for as long as it is there. */
interface Layout {
  readonly env: NodeJS.ProcessEnv;
  readonly folder: string;
  readonly places: readonly MemberLayout[];
  /** Changed when it becomes another cluster, or asks who calls. */
  readonly state: { token: string; access: EtcdCredentials };
  /** Members that came to a cluster that was there: etcd wants to be told so at their first start. */
  readonly joined: Set<string>;
}

export class EtcdServer extends EtcdCluster {
  readonly #layout: Layout;
  /** Files, with who had to be named when they were written: users are in the data, too. */
  readonly #snapshots = new Map<string, EtcdCredentials>();

  private constructor(parts: EtcdParts, layout: Layout) {
    super(parts);
    this.#layout = layout;
  }

  /** All but the start. */
  static async prepare(
    source: BinarySource,
    env: NodeJS.ProcessEnv,
    { members: count = 1, host = loopback, port, flags = [], tls }: StartEtcdOptions,
  ): Promise<EtcdServer> {
    const ports = await takeFreePorts(2 * count, host);
    if (port !== undefined) ports[0] = port;
    const urlHost = host.includes(':') ? `[${host}]` : host;
    const folder = await temporaryFolder('herald-etcd');
    const scheme = tls === undefined ? 'http' : 'https';
    const places = Array.from({ length: count }, (_, index) => ({
      name: `etcd-${index + 1}`,
      clientUrl: `${scheme}://${urlHost}:${ports[2 * index]}`,
      peerUrl: `http://${urlHost}:${ports[2 * index + 1]}`,
      dataFolder: `${folder.path}/etcd-${index + 1}`,
    }));
    const state = { token: firstToken, access: { tls: tls?.client } };
    const joined = new Set<string>();
    const common = [...flags, ...(tls ? tlsFlags(tls.server) : []), `--bcrypt-cost=${bcryptCost}`];
    const members = places.map(
      (place) =>
        new EtcdMember({
          name: place.name,
          clientEndpoint: place.clientUrl,
          words: () => [
            ...[source.path, `--data-dir=${place.dataFolder}`],
            ...listenFlags(place.clientUrl),
            `--listen-peer-urls=${place.peerUrl}`,
            ...memberFlags(place, places, state.token),
            ...(joined.has(place.name) ? ['--initial-cluster-state=existing'] : []),
            ...common,
          ],
          env,
          access: () => state.access,
        }),
    );
    const end = async (): Promise<void> => {
      // Not asked politely: what they would save and hand over is thrown away.
      await Promise.all(members.map((member) => member.stop('SIGKILL')));
      await folder[Symbol.asyncDispose]();
    };
    const endpoints = places.map(({ clientUrl }) => clientUrl);
    const parts = { source, endpoints, version: source.version, members, end };
    return new EtcdServer(parts, { env, folder: folder.path, places, state, joined });
  }

  protected override get access(): EtcdCredentials {
    return this.#layout.state.access;
  }

  /** Where clients find the first member. */
  get endpoint(): string {
    return this.endpoints[0] ?? '';
  }

  get clientPort(): number {
    return Number(new URL(this.endpoint).port);
  }

  /** All members, with their data kept. SIGTERM lets them hand over, SIGKILL is a crash. */
  async stop(signal?: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop(signal)));
  }

  /** All members: their connections stay open, and nothing is answered. */
  pause(): void {
    for (const member of this.members) member.pause();
  }

  /** All members go on, whether they were paused, stopped or killed. Resolves when they answer. */
  async resume(limits?: WaitLimits): Promise<void> {
    for (const member of this.members) member.resume();
    await Promise.all(this.members.map((member) => member.start(limits)));
  }

  /**
   * Throws its data away and starts again at the same address. With the same token etcd gives itself the same cluster id
   * as before; with another one it is another cluster.
   */
  async wipe(token = this.#layout.state.token): Promise<void> {
    const { tls } = this.access;
    await this.#replaceData({ token, access: { tls } }, () => Promise.resolve());
  }

  /** Saves what it holds, as an operator's backup does. The file goes with this etcd. */
  async snapshot(): Promise<string> {
    const file = `${this.#layout.folder}/${this.#snapshots.size + 1}.snapshot`;
    // etcd wants one member to be named for it.
    await this.#ctl(this.endpoint, ['snapshot', 'save', file]);
    this.#snapshots.set(file, this.access);
    return file;
  }

  /**
   * Starts again at the same address on what the snapshot holds. etcd makes its cluster id from the token, so that it is
   * another one; with `first`, the token of the beginning, it is the same.
   */
  async restore(snapshot: string, token = 'restored'): Promise<void> {
    const { env, places } = this.#layout;
    const [major = 0, minor = 0] = this.version.split('.').map(Number);
    const tool = major > 3 || minor >= 6 ? 'etcdutl' : 'etcdctl';
    const access = this.#snapshots.get(snapshot) ?? this.access;
    await this.#replaceData({ token, access }, (place) => {
      const flags = [`--data-dir=${place.dataFolder}`, ...memberFlags(place, places, token)];
      return runEtcdTool(env, tool, ['snapshot', 'restore', snapshot, ...flags]);
    });
  }

  /** A copy of its disks, as snapshots of its machines hold them. It goes with this etcd. */
  async copyDisks(): Promise<string> {
    const copy = `${this.#layout.folder}/${randomUUID()}`;
    await this.stop('SIGKILL');
    for (const { name, dataFolder } of this.#layout.places) {
      await cp(dataFolder, `${copy}/${name}`, { recursive: true });
    }
    await this.resume();
    return copy;
  }

  /** Starts again on its disks as they were then. */
  async setBackDisks(copy: string): Promise<void> {
    await this.#replaceData(this.#layout.state, ({ name, dataFolder }) =>
      cp(`${copy}/${name}`, dataFolder, { recursive: true }),
    );
  }

  /**
   * Puts an empty member in the place of that one, as after the loss of a disk. It is a learner, which follows and refuses
   * clients, until it is promoted.
   */
  async replaceByLearner(member: EtcdMember): Promise<void> {
    const { dataFolder, name, peerUrl } = this.#placeOf(member);
    await member.stop('SIGKILL');
    await this.#changeMember(
      member,
      (id) => ['remove', id],
      (listed) => listed === undefined,
    );
    await rm(dataFolder, { recursive: true, force: true });
    await this.#changeMember(
      member,
      () => ['add', name, '--learner', `--peer-urls=${peerUrl}`],
      (listed) => listed !== undefined,
    );
    this.#layout.joined.add(name);
    await member.start();
  }

  /** Makes a learner a member like the others, as soon as it has caught up. */
  promote(member: EtcdMember): Promise<void> {
    return this.#changeMember(
      member,
      (id) => ['promote', id],
      (listed) => listed?.at(-1) === 'false',
    );
  }

  /** Runs etcdctl to its end, as somebody who may do everything; resolves with what it printed. */
  ctl(...words: readonly string[]): Promise<string> {
    return this.#ctl(this.endpoints.join(','), words);
  }

  /**
   * From here on it answers nobody but users: this one, who may use the keys that begin so. Two calls let two users in.
   */
  async admitOnly(user: EtcdUser, prefix = ''): Promise<void> {
    const { username: name, password } = user;
    if (this.access.user === undefined) {
      await this.ctl('user', 'add', `${root.username}:${root.password}`);
      await this.ctl('user', 'grant-role', root.username, 'root');
      await this.ctl('auth', 'enable');
      this.#layout.state.access = { ...this.access, user: root };
    }
    await this.ctl('user', 'add', `${name}:${password}`);
    await this.ctl('role', 'add', name);
    await this.ctl('role', 'grant-permission', name, 'readwrite', '--prefix', prefix);
    await this.ctl('user', 'grant-role', name, name);
  }

  /** Makes all tokens of that user void as well, even if it is the password of before. */
  async setPassword({ username: name, password }: EtcdUser): Promise<void> {
    await ask(this.endpoint, '/v3/auth/user/changepw', { name, password }, this.access);
  }

  /** Connections that a process holds to the first member. */
  async connectionsFrom(pid: number): Promise<number> {
    return (await countConnectionsFrom(pid, this.clientPort)) ?? 0;
  }

  #placeOf({ name }: EtcdMember): MemberLayout {
    const place = this.#layout.places.find((each) => each.name === name);
    if (place === undefined) throw new TestbedError('bad-input', `${name} is no member`);
    return place;
  }

  /**
   * Asks again until it is done: etcd refuses a change while its members are finding each other.
   *
   * @param words from the member's id
   * @param isDone from what etcdctl lists of it: the id first, and last whether it is a learner
   */
  async #changeMember(
    member: EtcdMember,
    words: (id: string) => readonly string[],
    isDone: (listed: readonly string[] | undefined) => boolean,
  ): Promise<void> {
    const { clientUrl, name, peerUrl } = this.#placeOf(member);
    const others = this.endpoints.filter((endpoint) => endpoint !== clientUrl).join(',');
    await eventually(`etcd to change its member ${name}`, async () => {
      const lines = (await this.#ctl(others, ['member', 'list'])).split('\n');
      const listed = lines.map((line) => line.split(', ')).find((each) => each.includes(peerUrl));
      if (isDone(listed)) return true;
      await this.#ctl(others, ['member', ...words(listed?.[0] ?? '')]).catch(() => undefined);
      return false;
    });
  }

  #ctl(endpoints: string, words: readonly string[]): Promise<string> {
    const { tls, user } = this.access;
    return runEtcdTool(this.#layout.env, 'etcdctl', [
      ...['--endpoints', endpoints],
      ...(tls ? ['--cacert', tls.ca, '--cert', tls.cert, '--key', tls.key] : []),
      ...(user ? ['--user', `${user.username}:${user.password}`] : []),
      ...words,
    ]);
  }

  async #replaceData(
    state: Layout['state'],
    fill: (place: MemberLayout) => Promise<unknown>,
  ): Promise<void> {
    await this.stop('SIGKILL');
    for (const place of this.#layout.places) {
      await rm(place.dataFolder, { recursive: true, force: true });
      await fill(place);
    }
    Object.assign(this.#layout.state, state);
    this.#layout.joined.clear();
    await this.resume();
  }
}

/** What makes it the same member of the same cluster each time. */
function memberFlags(
  { name, peerUrl }: MemberLayout,
  places: readonly MemberLayout[],
  token: string,
): readonly string[] {
  const cluster = places.map((place) => `${place.name}=${place.peerUrl}`).join(',');
  return [
    ...[`--name=${name}`, `--initial-advertise-peer-urls=${peerUrl}`],
    ...[`--initial-cluster=${cluster}`, `--initial-cluster-token=${token}`],
  ];
}

export function listenFlags(listenUrl: string, url = listenUrl): readonly string[] {
  const log = ['--logger=zap', '--log-outputs=stderr', '--log-level=warn'];
  return [`--listen-client-urls=${listenUrl}`, `--advertise-client-urls=${url}`, ...log];
}

function tlsFlags({ ca, cert, key }: TlsFiles): readonly string[] {
  return [
    ...[`--cert-file=${cert}`, `--key-file=${key}`],
    ...['--client-cert-auth', `--trusted-ca-file=${ca}`],
  ];
}
