/** A real `etcd grpc-proxy` in front of all members of an etcd that has no TLS. */
import { eventually } from '../eventually.ts';
import { takeFreePorts } from '../network/free-ports.ts';
import { runProgram, startProgram } from '../program/program.ts';
import { TestbedError } from '../testbed-error.ts';
import type { EtcdServer } from './etcd-server.ts';
import { etcdctl, etcdEnvironment } from './etcdctl.ts';

export interface EtcdProxy extends AsyncDisposable {
  /** The URL for its clients. */
  readonly endpoint: string;
}

/** Without these, the proxy keeps sending calls to a member that hangs (docs/ETCD.md). etcd 3.4 lacks them. */
const keepAliveFlags = ['--dial-keepalive-time=10s', '--dial-keepalive-timeout=2s'];

/** Resolves when a read passes through the proxy. */
export async function startEtcdProxy({ endpoints, source }: EtcdServer): Promise<EtcdProxy> {
  const [port] = await takeFreePorts(1);
  const endpoint = `http://127.0.0.1:${port}`;
  const { host } = new URL(endpoint);
  const start = [source.kind === 'binary' ? source.path : 'etcd', 'grpc-proxy', 'start'];
  const env = etcdEnvironment();
  const help = await runProgram([...start, '--help'], { env });
  const program = startProgram(
    [
      ...start,
      ...(help.stdout.includes('--dial-keepalive-time') ? keepAliveFlags : []),
      ...[`--listen-addr=${host}`, `--advertise-client-url=${host}`],
      `--endpoints=${endpoints.join(',')}`,
    ],
    { name: 'grpc-proxy', env, keptLinesMax: 100 },
  );
  const end = async (): Promise<void> => {
    await program.stop({ signal: 'SIGKILL' });
  };
  try {
    await eventually('the proxy to answer', async (note) => {
      if (program.exit !== undefined) throw new TestbedError('failed', program.describeEnd());
      return (await etcdctl(endpoint, 'get', 'x').catch(note)) !== undefined;
    });
  } catch (error) {
    await end();
    throw error;
  }
  return { endpoint, [Symbol.asyncDispose]: end };
}
