/**
 * One copy of the service. While it leads, it works in a loop, runs a job and serves calls. It
 * leaves SIGTERM to Herald.
 */
import { once } from 'node:events';
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type ServerResponse,
} from 'node:http';
import { promisify } from 'node:util';
import { Server, ServerCredentials, type handleUnaryCall } from '@grpc/grpc-js';
import { createElector, leaderGuard } from '@herald/elector';
import { monotonicNowMs } from '@herald/program/clock';
import { election, payPath, work, type CopyOptions } from './service.ts';

const options = JSON.parse(process.argv[2] ?? '') as CopyOptions;
const { etcd, id } = options;
const address = `127.0.0.1:${options.port}`;

function pay(request: IncomingMessage, response: ServerResponse): void {
  void work('call', request.url?.slice(1)).then(() => response.end('paid'));
}

async function serveHttp(listener: RequestListener): Promise<void> {
  await once(createServer(listener).listen(options.port, '127.0.0.1'), 'listening');
}

async function serveGrpc(server: Server): Promise<void> {
  const handler: handleUnaryCall<string, string> = ({ request }, answer) => {
    void work('call', request).then(() => answer(null, 'paid'));
  };
  server.register(payPath, handler, (text: string) => Buffer.from(text), String, 'unary');
  await promisify(server.bindAsync.bind(server))(address, ServerCredentials.createInsecure());
}

/**
 * A job is due at most once a minute. The job's clock is sped up to a minute per second, so that
 * each change of leader meets a run.
 */
async function speedUpJobs(): Promise<void> {
  const inside = (file: string): Promise<unknown> =>
    import(new URL(file, import.meta.resolve('@herald/elector')).href);
  const { processClock } = (await inside('time/clock.js')) as {
    processClock: { dayMs: () => number };
  };
  const { pace } = (await inside('config.js')) as { pace: { dayClockStepMs: number } };
  pace.dayClockStepMs = 50;
  processClock.dayMs = () => Math.floor(monotonicNowMs() * 60);
}

async function serve(): Promise<void> {
  await speedUpJobs();
  const elector = await createElector({
    id,
    etcd,
    elections: { [election]: address },
    listen: `127.0.0.1:${options.electorPort}`,
    keys: `${options.keys}/elector`,
  });
  const payments = elector.election(election);
  const guard = leaderGuard(elector, election);
  if (options.protocol === 'grpc') {
    await serveGrpc(new Server({ interceptors: [guard.interceptor()] }));
  } else {
    const guarded = guard.middleware();
    await serveHttp((request, response) => {
      guarded(request, response, () => pay(request, response));
    });
  }
  payments.schedule('* * * * *', ({ due }) => work('run', due.toISOString()), { retry: true });
  console.log('ready');
  for await (const { isLeader } of payments.leadership()) {
    while (isLeader()) await work('piece');
  }
}

await serve();
