/** One copy of the service, written as docs/NODE-SERVICE.md and docs/HANDOVER.md advise. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type ServerResponse,
} from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Server, ServerCredentials, type handleUnaryCall } from '@grpc/grpc-js';
import { createElector, leaderGuard } from 'herald';
import { begin, election } from './journal.ts';
import { blockTurns, orders, servicePorts, type EtcdAccess, type Order } from './service.ts';

export interface CopyOptions {
  readonly id: string;
  readonly host: string;
  readonly electorPort: number;
  readonly etcd: EtcdAccess;
  readonly keys: string;
  readonly turnMs: number;
  readonly ttlSeconds?: number | undefined;
}

const loopWorkMs = 200;

const { id, host, electorPort, etcd, keys, turnMs, ttlSeconds } = JSON.parse(
  process.argv[2]!,
) as CopyOptions;

let route: RequestListener = (_request, response) => response.writeHead(421).end();
const server = createServer((request, response) => route(request, response));
await once(server.listen(servicePorts.http, host), 'listening');

const elector = await createElector({
  id,
  elections: { [election]: `${host}:${servicePorts.http}` },
  listen: `${host}:${electorPort}`,
  etcd: { endpoints: [...etcd.endpoints], ...(etcd.user && { user: etcd.user }) },
  ...(etcd.prefix !== undefined && { prefix: etcd.prefix }),
  keys,
  ...(ttlSeconds !== undefined && { ttlSeconds }),
});
const guard = leaderGuard(elector, election);
const guarded = guard.middleware();
route = (request, response) => guarded(request, response, () => void serve(request, response));

const place: handleUnaryCall<Order, string> = ({ request }, answer) => {
  void work(request).then(() => answer(null, request.id));
};
const grpcServer = new Server({ interceptors: [guard.interceptor()] });
grpcServer.addService(orders, { place });
await promisify(grpcServer.bindAsync.bind(grpcServer))(
  `${host}:${servicePorts.grpc}`,
  ServerCredentials.createInsecure(),
);

async function work(order: Order): Promise<void> {
  const held = guard.leadership();
  const end = begin({ kind: 'work', id: order.id, by: id, epoch: String(held?.epoch) });
  await pause(order.workMs);
  end(held?.isLeader() === true ? undefined : 'its leadership ended first');
}

async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
  // If the body does not arrive, the caller has given up, and records that itself.
  const order = (await json(request).catch(() => undefined)) as Order | undefined;
  if (order !== undefined) await work(order);
  response.end(order?.id);
}

async function lead(): Promise<void> {
  for await (const { isLeader, signal, epoch } of elector.election(election).leadership()) {
    const end = begin({ kind: 'leadership', id: `epoch ${epoch}`, by: id });
    const aborted = signal.aborted ? Promise.resolve() : once(signal, 'abort');
    void aborted.then(() => end((signal.reason as Error).message));
    while (isLeader()) await work({ id: `loop/${randomUUID()}`, workMs: loopWorkMs });
  }
}

const leading = lead();
const stopped = new Promise((resolve) => process.once('SIGTERM', resolve));
blockTurns(turnMs);
console.log('ready');

await stopped;
await elector.close({ graceful: true });
setTimeout(() => server.closeAllConnections(), 2_000).unref();
await Promise.all([
  leading,
  once(server.close(), 'close'),
  Promise.race([new Promise((resolve) => grpcServer.tryShutdown(resolve)), pause(2_000)]),
]);
// The journal is written to a pipe, which may still hold its last lines.
process.stdout.write('', () => process.exit());
