/**
 * Opens an etcd for trials: the one that the user named, a newly started one, or one in a
 * container.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { takeFreePorts } from '../network/free-ports.ts';
import { startProgram } from '../program/program.ts';
import { run } from '../program/run.ts';
import { watchOver } from '../program/watchdog.ts';
import { TestbedError } from '../testbed-error.ts';
import { readStatus } from './ask-etcd.ts';
import { EtcdCluster } from './etcd-cluster.ts';
import { untilServing } from './etcd-member.ts';
import { listenFlags, startEtcd, type StartEtcdOptions } from './etcd-server.ts';
import { findEtcd, type EtcdSource } from './find-etcd.ts';

interface OpenEtcdOptions extends Pick<StartEtcdOptions, 'env' | 'log' | 'port' | 'signal'> {
  /** Default: what `findEtcd` finds. */
  readonly source?: EtcdSource;
}

/** Resolves when etcd answers. */
export async function openEtcd(options: OpenEtcdOptions = {}): Promise<EtcdCluster> {
  const { env = process.env, log, port, signal } = options;
  if (port !== undefined) await assertFree(port);
  const source = options.source ?? (await findEtcd(env, { log, signal }));
  switch (source.kind) {
    case 'external':
      return new EtcdCluster({ source, ...source });
    case 'binary':
      return startEtcd({ ...options, source });
    case 'docker':
      return startContainer(source, { ...options, env });
  }
}

/**
 * Throws if the port is taken. Otherwise another etcd on that port would answer, and be mistaken
 * for ours.
 */
export async function assertFree(port: number): Promise<void> {
  const server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening').catch((cause: unknown) => {
    const message = `port ${port} is taken; if an etcd runs there, use that one, or stop it`;
    throw new TestbedError('unavailable', message, { cause });
  });
  await once(server.close(), 'close');
}

/** One member in a container, which is removed when it ends. */
async function startContainer(
  source: Extract<EtcdSource, { kind: 'docker' }>,
  { env, port: wanted, signal }: OpenEtcdOptions & { readonly env: NodeJS.ProcessEnv },
): Promise<EtcdCluster> {
  const [port = 0] = wanted === undefined ? await takeFreePorts(1) : [wanted];
  const endpoint = `http://127.0.0.1:${port}`;
  const name = `herald-etcd-${randomBytes(6).toString('hex')}`;
  const watch = watchOver({ kind: 'container', name });
  const container = startProgram(
    [
      ...['docker', 'run', '--rm', `--name=${name}`, `--publish=127.0.0.1:${port}:${port}`],
      ...[source.image, 'etcd', ...listenFlags(`http://0.0.0.0:${port}`, endpoint)],
    ],
    { name: 'etcd', env },
  );
  const end = async (): Promise<void> => {
    await run({ env }, 'docker', 'rm', '--force', '--volumes', name).catch(() => undefined);
    await container.stop();
    watch.release();
  };
  try {
    await untilServing(endpoint, container, undefined, { signal });
    const { version } = await readStatus(endpoint);
    return new EtcdCluster({ source, endpoints: [endpoint], version, end });
  } catch (error) {
    await end();
    throw error;
  }
}
