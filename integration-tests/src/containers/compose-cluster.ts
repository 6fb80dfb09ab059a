/** Starts the unmodified docker-compose.yml, and controls it with the commands that a user would type. */
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { DockerComposeEnvironment } from 'testcontainers';
import { takeFreePorts, temporaryFolder } from '@herald/testbed';

const root = fileURLToPath(new URL('../../../', import.meta.url));

/** The time limit of any command, with room for a busy machine. */
const commandMs = 180_000;

/** The time limit for all containers to start after the image is built. */
const startMs = 120_000;

export interface Outcome {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** The fields of `docker inspect` that the tests read. */
export interface Container {
  readonly Name: string;
  readonly Config: { readonly User: string; readonly Labels: Readonly<Record<string, string>> };
  readonly State: {
    readonly ExitCode: number;
    readonly OOMKilled: boolean;
    readonly Health?: { readonly Status: string };
  };
  readonly HostConfig: {
    readonly CapDrop: readonly string[];
    readonly Memory: number;
    readonly NanoCpus: number;
    readonly NetworkMode: string;
    readonly ReadonlyRootfs: boolean;
    readonly SecurityOpt: readonly string[];
  };
}

export interface ComposeCluster extends AsyncDisposable {
  /** Where the published node answers clients on this machine. */
  readonly address: string;
  /** Where it answers HTTP. */
  readonly httpAddress: string;
  /** A client's folder of keys, taken out of its volume. */
  readonly keys: string;
  /** Runs `docker compose ARGS` to its end, and does not throw on a non-zero exit code. */
  readonly compose: (...args: readonly string[]) => Promise<Outcome>;
  /** Docker's state of each container, including those that have exited. */
  readonly inspect: () => Promise<readonly Container[]>;
}

/** Builds the image and brings everything up; takes two minutes where nothing is cached. */
export async function startCompose(): Promise<ComposeCluster> {
  const hasPlugin = spawnSync('docker', ['compose', 'version']).status === 0;
  const words = hasPlugin ? ['docker', 'compose'] : ['docker-compose'];
  const project = `herald-test-${randomBytes(4).toString('hex')}`;
  const [port, httpPort] = await takeFreePorts(2);
  const env = {
    ...process.env,
    COMPOSE_PROJECT_NAME: project,
    HERALD_PORT: String(port),
    HERALD_HTTP_PORT: String(httpPort),
  };
  const run = (...command: readonly string[]): Promise<Outcome> => runCommand(command, env);

  // The published node is published on loopback. testcontainers would look for it at the bridge's gateway where
  // tests and engine run in a container themselves.
  process.env['TESTCONTAINERS_HOST_OVERRIDE'] ??= '127.0.0.1';
  const environment = await new DockerComposeEnvironment(root, 'docker-compose.yml')
    .withProjectName(project)
    .withEnvironment({ HERALD_PORT: String(port), HERALD_HTTP_PORT: String(httpPort) })
    .withBuild()
    .withClientOptions(hasPlugin ? {} : { executable: { standalone: true } })
    .withStartupTimeout(startMs)
    .up();
  const folder = await temporaryFolder('herald-compose');

  const cluster: ComposeCluster = {
    address: `127.0.0.1:${port}`,
    httpAddress: `127.0.0.1:${httpPort}`,
    keys: folder.path,
    compose: (...args) => run(...words, ...args),
    inspect: async () => {
      const label = `label=com.docker.compose.project=${project}`;
      const { stdout: ids } = await run('docker', 'ps', '--all', '--quiet', '--filter', label);
      const { stdout } = await run('docker', 'inspect', ...ids.trim().split('\n'));
      return JSON.parse(stdout) as readonly Container[];
    },
    [Symbol.asyncDispose]: async () => {
      await folder[Symbol.asyncDispose]();
      await environment.down({ removeVolumes: true, timeout: 2_000 });
    },
  };

  try {
    const packing = ['--entrypoint', 'tar', 'herald', '-cC', '/keys', '.'];
    const { stdout: archive } = await cluster.compose('run', '--rm', '-T', ...packing);
    execFileSync('tar', ['-xoC', folder.path], { input: archive });
    return cluster;
  } catch (error) {
    await cluster[Symbol.asyncDispose]();
    throw error;
  }
}

async function runCommand(
  [file = '', ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<Outcome> {
  try {
    const options = { cwd: root, env, timeout: commandMs };
    return { exitCode: 0, ...(await promisify(execFile)(file, args, options)) };
  } catch (error) {
    const { code, stdout, stderr } = error as { code?: unknown } & Partial<Outcome>;
    if (typeof code !== 'number' || stdout === undefined || stderr === undefined) throw error;
    return { exitCode: code, stdout, stderr };
  }
}
