/**
 * A real etcd that a test can stop, kill, pause, wipe, restore from a backup, or make require
 * authentication. It has one member or three, and leaves nothing behind.
 */
import { randomUUID } from 'node:crypto';
import { cp, rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { eventually, type WaitLimits } from '../eventually.ts';
import { takeFreePorts } from '../network/free-ports.ts';
import { countConnectionsFrom } from '../program/processes.ts';
import { temporaryFolder } from '../program/temporary-folder.ts';
import { TestbedError } from '../testbed-error.ts';
import { ask, type EtcdCredentials, type EtcdUser, type TlsFiles } from './ask-etcd.ts';
import { EtcdCluster, type EtcdParts } from './etcd-cluster.ts';
import { EtcdMember } from './etcd-member.ts';
import { etcdEnvironment, runEtcdTool } from './etcdctl.ts';
import { findEtcd, type EtcdSource } from './find-etcd.ts';

const loopback = '127.0.0.1';
/** Another process may take a free port before etcd starts. */
const attemptsMax = 5;
/**
 * The lowest cost that bcrypt allows. With etcd's default cost, each authentication takes a tenth
 * of a second of CPU.
 */
const bcryptCost = 4;

/** The initial cluster token, from which etcd derives its cluster id. */
const firstToken = 'first';

/** etcd requires a user with this name, who has all permissions. */
const root: EtcdUser = { username: 'root', password: 'not-a-secret' };

type BinarySource = Extract<EtcdSource, { kind: 'binary' }>;

export interface StartEtcdOptions {
  /** A cluster of one (default), or of three, which survives the loss of one. */
  readonly members?: 1 | 3;
  /**
   * The folder with the programs of another version: etcd, etcdctl and, from 3.6 on, etcdutl. Default: ETCD_PROGRAMS,
   * or what is on the PATH or in the cache.
   */
  readonly programs?: string | undefined;
  /**
   * The host to listen on; default: 127.0.0.1. Machines in a test's own network can reach that
   * network's `address`.
   */
  readonly host?: string;
  /** The client port of the first member; default: a free one. */
  readonly port?: number;
  /** More flags for each member, such as `--election-timeout=5000`. */
  readonly flags?: readonly string[];
  /** Turns on TLS, and accepts only clients with a certificate from the same CA. */
  readonly tls?: { readonly server: TlsFiles; readonly client: TlsFiles };
  /** Default: the programs that `findEtcd` finds. */
  readonly source?: BinarySource;
  readonly env?: NodeJS.ProcessEnv;
  /** Called before each slow step. */
  readonly log?: ((line: string) => void) | undefined;
  /** Aborts the start. */
  readonly signal?: AbortSignal | undefined;
}

/** Resolves when every member answers. */
export async function startEtcd(options: StartEtcdOptions = {}): Promise<EtcdServer> {
  const { signal, log, env: given = process.env, programs = given['ETCD_PROGRAMS'] } = options;
  const searched = etcdEnvironment(given, programs);
  const source = options.source ?? (await findPrograms(searched, programs, { signal, log }));
  // The tools next to this etcd take precedence, because those on the PATH may be too old.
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

/** A cache, keyed by PATH. Each search starts three processes, and tests start many etcds. */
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

/** The parts of an etcd that last for its whole life. */
interface Layout {
  readonly env: NodeJS.ProcessEnv;
  readonly folder: string;
  readonly places: readonly MemberLayout[];
  /** Changes when this etcd becomes another cluster, or starts to require authentication. */
  readonly state: { token: string; access: EtcdCredentials };
  /**
   * Members that were added to an existing cluster. Their first start needs a flag that says so.
   */
  readonly joined: Set<string>;
}

export class EtcdServer extends EtcdCluster {
  /** The user with all permissions, who exists once `admitOnly` was called. */
  readonly root = root;
  readonly #layout: Layout;
  /**
   * Snapshot files, each with the credentials that were valid when it was taken, because users are
   * part of the data.
   */
  readonly #snapshots = new Map<string, EtcdCredentials>();

  private constructor(parts: EtcdParts, layout: Layout) {
    super(parts);
    this.#layout = layout;
  }

  /** Prepares the server without starting it. */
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
    const common = [`--bcrypt-cost=${bcryptCost}`, ...(tls ? tlsFlags(tls.server) : []), ...flags];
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
      // Kill the members. A graceful stop is pointless, because their data is deleted next.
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

  /** The client URL of the first member. */
  get endpoint(): string {
    return this.endpoints[0] ?? '';
  }

  get clientPort(): number {
    return Number(new URL(this.endpoint).port);
  }

  /**
   * Stops all members and keeps their data. SIGTERM lets them hand over the Raft leadership, and
   * SIGKILL acts like a crash.
   */
  async stop(signal?: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    await Promise.all(this.members.map((member) => member.stop(signal)));
  }

  /** Freezes all members. Their connections stay open, but they answer nothing. */
  pause(): void {
    for (const member of this.members) member.pause();
  }

  /**
   * Resumes or restarts all members, whether they were paused, stopped or killed. Resolves when
   * they answer.
   */
  async resume(limits?: WaitLimits): Promise<void> {
    for (const member of this.members) member.resume();
    await Promise.all(this.members.map((member) => member.start(limits)));
  }

  /**
   * Deletes etcd's data and restarts it at the same address. With the same cluster token, etcd
   * keeps its cluster id. With another token, it becomes another cluster.
   */
  async wipe(token = this.#layout.state.token): Promise<void> {
    const { tls } = this.access;
    await this.#replaceData({ token, access: { tls } }, () => Promise.resolve());
  }

  /** Takes a snapshot, like an operator's backup. The file is deleted with this etcd. */
  async snapshot(): Promise<string> {
    const file = `${this.#layout.folder}/${this.#snapshots.size + 1}.snapshot`;
    // etcd requires a single endpoint for a snapshot.
    await this.#ctl(this.endpoint, ['snapshot', 'save', file]);
    this.#snapshots.set(file, this.access);
    return file;
  }

  /**
   * Restarts etcd at the same address from a snapshot. etcd derives its cluster id from `token`, so
   * by default the id changes. To keep the id, pass the initial token, which is `first`.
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

  /**
   * Copies the data folders of all members, as disk snapshots of their machines would. The copy is
   * deleted with this etcd.
   */
  async copyDisks(): Promise<string> {
    const copy = `${this.#layout.folder}/${randomUUID()}`;
    await this.stop('SIGKILL');
    for (const { name, dataFolder } of this.#layout.places) {
      await cp(dataFolder, `${copy}/${name}`, { recursive: true });
    }
    await this.resume();
    return copy;
  }

  /** Restarts from a copy that `copyDisks` made. */
  async setBackDisks(copy: string): Promise<void> {
    await this.#replaceData(this.#layout.state, ({ name, dataFolder }) =>
      cp(`${copy}/${name}`, dataFolder, { recursive: true }),
    );
  }

  /**
   * Replaces a member with an empty one, as after the loss of a disk. Until it is promoted, the new
   * member is a learner, which replicates but refuses clients.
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

  /** Promotes a learner to a voting member, as soon as it has caught up. */
  promote(member: EtcdMember): Promise<void> {
    return this.#changeMember(
      member,
      (id) => ['promote', id],
      (listed) => listed?.at(-1) === 'false',
    );
  }

  /** Runs etcdctl with full permissions, and resolves with its output. */
  ctl(...words: readonly string[]): Promise<string> {
    return this.#ctl(this.endpoints.join(','), words);
  }

  /**
   * Turns on authentication, and adds a user who may use the keys with this prefix. Each call adds
   * one user.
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

  /**
   * Sets a user's password. This invalidates all tokens of that user, even if the password is
   * unchanged.
   */
  async setPassword({ username: name, password }: EtcdUser): Promise<void> {
    await ask(this.endpoint, '/v3/auth/user/changepw', { name, password }, this.access);
  }

  /** Connections that a process holds to the first member. */
  async connectionsFrom(pid: number): Promise<number> {
    return (await countConnectionsFrom(pid, this.clientPort)) ?? 0;
  }

  #placeOf({ name }: EtcdMember): MemberLayout {
    const place = this.#layout.places.find((each) => each.name === name);
    if (place === undefined) throw new TestbedError('bad-input', `${name} is not a member`);
    return place;
  }

  /**
   * Retries a membership change until it is done, because etcd refuses one while its members are
   * still connecting.
   *
   * @param words builds etcdctl's arguments from the member's id
   * @param isDone gets the member's row of `member list`, which starts with the id and ends with
   * whether it is a learner
   */
  async #changeMember(
    member: EtcdMember,
    words: (id: string) => readonly string[],
    isDone: (listed: readonly string[] | undefined) => boolean,
  ): Promise<void> {
    const { clientUrl, name, peerUrl } = this.#placeOf(member);
    const others = this.endpoints.filter((endpoint) => endpoint !== clientUrl).join(',');
    await eventually(`etcd to change its member ${name}`, async (note) => {
      const lines = (await this.#ctl(others, ['member', 'list'])).split('\n');
      const listed = lines.map((line) => line.split(', ')).find((each) => each.includes(peerUrl));
      if (isDone(listed)) return true;
      await this.#ctl(others, ['member', ...words(listed?.[0] ?? '')]).catch(note);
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

/** The flags that identify a member and its cluster across restarts. */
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
