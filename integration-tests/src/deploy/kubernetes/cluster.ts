/**
 * The Kubernetes cluster that the test is given. It needs three machines that take pods, and nothing else at work: the
 * test drains them and cuts them off. That is why kubectl's current context is never used.
 *
 *   HERALD_TEST_KUBECONFIG      the cluster's kubeconfig file
 *   HERALD_TEST_IMAGE           REPOSITORY:TAG of an image of this checkout, which the machines have or can pull
 *   HERALD_TEST_PAYMENTS_IMAGE an image of examples/payments with this checkout's package, built as docs/DEPLOY.md
 *   shows HERALD_TEST_HOST an IPv4 address of this machine that pods reach. etcd and PostgreSQL listen there
 *   HERALD_TEST_CUT_OFF         a shell command that makes the machine $1 unreachable
 *   HERALD_TEST_RECONNECT       a shell command that undoes it
 *   HERALD_TEST_NODE_IMAGE      an image with `node` that runs as root; default: node:26-bookworm-slim
 *   HERALD_TEST_HAPROXY_IMAGE   default: the chart's
 *
 * The commands for kind with three workers, whose machines are containers, would be `docker pause "$1"` and
 * `docker unpause "$1"`. Its pods reach this machine at the gateway of the Docker network `kind`.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runProgram, startProgram, type Program, type ProgramOptions } from '@herald/testbed';

export interface Cluster {
  readonly kubeconfig: string;
  readonly image: { readonly repository: string; readonly tag: string };
  readonly paymentsImage: string;
  readonly nodeImage: string;
  readonly haproxyImage: string | undefined;
  readonly host: string;
  readonly cutOff: (machine: string) => Promise<unknown>;
  readonly reconnect: (machine: string) => Promise<unknown>;
}

/** The fields of a pod that the test reads. */
export interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly deletionTimestamp?: string;
    readonly labels: Readonly<Record<string, string>>;
  };
  readonly spec: { readonly nodeName?: string };
  readonly status: {
    readonly podIP?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly containerStatuses?: readonly { readonly restartCount: number }[];
  };
}

/** Allows pods to start and stop one after the other on a busy machine. */
export const rolloutLimits = { timeoutMs: 240_000, pollMs: 1_000 };

export const withoutCluster = 'NOT RUN, since HERALD_TEST_KUBECONFIG names no Kubernetes cluster';

/** The cluster that the environment names, or undefined if it names none. */
export function givenCluster(env = process.env): Cluster | undefined {
  const kubeconfig = env['HERALD_TEST_KUBECONFIG'];
  if (!kubeconfig) return undefined;
  const required = (name: string): string => {
    const value = env[name];
    if (value) return value;
    throw new Error(
      `${name}: set it too, as integration-tests/src/deploy/kubernetes/cluster.ts says`,
    );
  };
  const command = (name: string): Cluster['cutOff'] => {
    const script = required(name);
    return (machine) => succeed(['sh', '-c', script, name, machine]);
  };
  const [, repository, tag] = /^(.+):([^:/]+)$/.exec(required('HERALD_TEST_IMAGE')) ?? [];
  if (repository === undefined || tag === undefined) {
    throw new Error('HERALD_TEST_IMAGE: write REPOSITORY:TAG, such as herald:test');
  }
  return {
    kubeconfig,
    image: { repository, tag },
    paymentsImage: required('HERALD_TEST_PAYMENTS_IMAGE'),
    nodeImage: env['HERALD_TEST_NODE_IMAGE'] ?? 'node:26-bookworm-slim',
    haproxyImage: env['HERALD_TEST_HAPROXY_IMAGE'],
    host: required('HERALD_TEST_HOST'),
    cutOff: command('HERALD_TEST_CUT_OFF'),
    reconnect: command('HERALD_TEST_RECONNECT'),
  };
}

/** The machines that accept pods. */
export async function machinesOf(
  { kubeconfig }: Cluster,
  needed = 3,
): Promise<readonly [string, ...string[]]> {
  const columns = '--output=custom-columns=NAME:.metadata.name,TAINTS:.spec.taints';
  const table = await succeed(['kubectl', '--kubeconfig', kubeconfig, 'get', 'nodes', columns]);
  const [first, ...more] = table.match(/^\S+(?= +<none>$)/gm) ?? [];
  const problem = `HERALD_TEST_KUBECONFIG: the cluster needs ${needed} machines without taints\n${table}`;
  assert.ok(first !== undefined && more.length + 1 >= needed, problem);
  return [first, ...more];
}

/** Runs a program that has to end with 0, and resolves with what it printed. */
export async function succeed(words: readonly string[], options?: ProgramOptions): Promise<string> {
  await using program = startProgram(words, options);
  const limit = setTimeout(() => void program.kill(), rolloutLimits.timeoutMs);
  const exit = await program.ended();
  clearTimeout(limit);
  if (exit === 0) return program.stdout;
  throw new Error(`${words.join(' ')}\nended with ${exit}:\n${program.stdout}\n${program.stderr}`);
}

/** A new namespace, and a shell environment in which kubectl and helm use it. */
export class Namespace implements AsyncDisposable {
  readonly name = `herald-test-${randomBytes(3).toString('hex')}`;
  readonly folder: string;
  readonly #options: ProgramOptions;

  private constructor(folder: string) {
    this.folder = folder;
    // Leaves out the user's HERALD_ variables, the file of `herald use`, and Helm's own choice of a cluster.
    const inherited = Object.entries(process.env).filter(([name]) => !/^(HERALD|HELM)_/.test(name));
    const own = { KUBECONFIG: join(folder, 'kubeconfig'), XDG_CONFIG_HOME: folder };
    const env = { ...Object.fromEntries(inherited), ...own, KUBECACHEDIR: join(folder, 'cache') };
    this.#options = { cwd: folder, env };
  }

  /** @param folder An empty folder. */
  static async create({ kubeconfig }: Cluster, folder: string): Promise<Namespace> {
    const namespace = new Namespace(folder);
    const view = ['config', 'view', '--minify', '--flatten', '--kubeconfig', kubeconfig];
    await writeFile(join(folder, 'kubeconfig'), await succeed(['kubectl', ...view]), {
      mode: 0o600,
    });
    await namespace.kubectl('config', 'set-context', '--current', '--namespace', namespace.name);
    await namespace.kubectl('create', 'namespace', namespace.name);
    return namespace;
  }

  shell(script: string): Promise<string> {
    return succeed(['bash', '-euo', 'pipefail', '-c', script], this.#options);
  }

  kubectl(...words: readonly string[]): Promise<string> {
    return succeed(['kubectl', ...words], this.#options);
  }

  /** Runs kubectl, and returns undefined if it fails. */
  async tryKubectl(...words: readonly string[]): Promise<string | undefined> {
    const all = ['kubectl', '--request-timeout=60s', ...words];
    const { exit, stdout } = await runProgram(all, this.#options);
    return exit === 0 ? stdout : undefined;
  }

  async list<Item>(kinds: string, ...words: readonly string[]): Promise<readonly Item[]> {
    // On one line, because only the last lines of a program are kept.
    const items = await this.kubectl('get', kinds, ...words, '--output=jsonpath={.items}');
    return JSON.parse(items) as Item[];
  }

  /** Passes on a container's log, from its first line until the container ends. */
  follow(pod: string, container: string, onLine: (line: string) => void): Program {
    return startProgram(['kubectl', 'logs', '--follow', pod, '--container', container], {
      ...this.#options,
      onLine: (line, stream) => {
        if (stream === 'stdout') onLine(line);
      },
    });
  }

  /** Describes the namespace for the report of a failure. */
  async describe(): Promise<string> {
    const logs = [
      '--selector=app.kubernetes.io/name in (herald,payments)',
      '--all-containers',
      '--prefix',
    ];
    const parts = await Promise.all([
      this.tryKubectl('get', 'pods', '--output=wide'),
      this.tryKubectl('get', 'events', '--field-selector=type=Warning'),
      this.tryKubectl('logs', ...logs, '--tail=15'),
    ]);
    return parts.join('\n\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Nothing here has work to finish, and the next test needs the processors.
    await this.kubectl(
      'delete',
      'statefulsets,daemonsets,deployments',
      '--all',
      '--cascade=orphan',
    );
    await this.kubectl('delete', 'pods', '--all', '--grace-period=1', '--wait=false');
    await this.kubectl('delete', 'namespace', this.name, '--wait=false');
  }
}

export function isReady({ metadata, status }: Pod): boolean {
  const ready = status.conditions?.find(({ type }) => type === 'Ready');
  return metadata.deletionTimestamp === undefined && ready?.status === 'True';
}
