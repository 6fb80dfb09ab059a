/** The etcd of `npm run test:integration`: a container if Docker runs, and otherwise the program. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import {
  eventually,
  findImage,
  patienceMs,
  startTestEtcd,
  takeFreePorts,
  type TestEtcd,
} from '@herald/testbed';
import { GenericContainer, Wait } from 'testcontainers';

const execute = promisify(execFile);
/** A slower registry would use up the three minutes that the whole run may take. */
const pullTimeoutMs = 90_000;

interface ChosenEtcd extends Pick<TestEtcd, 'endpoint' | 'stop' | 'restart' | 'close'> {
  /** Its version, and where it runs. */
  readonly description: string;
}

export async function startChosenEtcd(): Promise<ChosenEtcd> {
  const signal = AbortSignal.timeout(pullTimeoutMs);
  const found = await findImage({ env: process.env, log: console.log, signal });
  if (typeof found !== 'string') return startContainer(found.image);
  const etcd = await startTestEtcd();
  return { ...etcd, description: `etcd ${etcd.version} as a local process (${found})` };
}

class EtcdContainer extends GenericContainer {
  /** By default, testcontainers publishes on all interfaces, at a port that changes with each restart. */
  publishedOnLoopback(port: number): this {
    this.withExposedPorts(2379);
    this.hostConfig.PortBindings = { '2379/tcp': [{ HostIp: '127.0.0.1', HostPort: `${port}` }] };
    return this;
  }
}

async function startContainer(image: string): Promise<ChosenEtcd> {
  const [port = 0] = await takeFreePorts(1);
  const endpoint = `http://127.0.0.1:${port}`;
  const container = await new EtcdContainer(image)
    .publishedOnLoopback(port)
    .withCommand([
      'etcd',
      '--listen-client-urls=http://0.0.0.0:2379',
      `--advertise-client-urls=${endpoint}`,
    ])
    .withWaitStrategy(Wait.forLogMessage('ready to serve client requests'))
    .withStartupTimeout(patienceMs)
    .start();
  const answer = (): Promise<Response> =>
    eventually('etcd to answer', (note) => fetch(`${endpoint}/version`).catch(note));
  const { etcdserver } = (await (await answer()).json()) as { etcdserver: string };
  return {
    endpoint,
    description: `etcd ${etcdserver} in a container of ${image}, through testcontainers`,
    // After its own `stop`, testcontainers would no longer remove the container.
    stop: async () => {
      await execute('docker', ['kill', container.getId()]);
    },
    restart: async () => {
      await container.restart({ timeout: 0 });
      await answer();
    },
    close: async () => {
      await container.stop();
    },
  };
}
