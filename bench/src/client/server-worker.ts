/** A server that does no work, in a process of its own. */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { promisify } from 'node:util';
import { Server, ServerCredentials, type handleUnaryCall } from '@grpc/grpc-js';
import type { LeaderGuard } from '@herald/elector';
import { eventually, serveWorker } from '@herald/testbed';
import { loadHerald } from '../packed.ts';
import { cluster, election, host, payPath, same, type Target } from './setting.ts';

const { createElector, leaderGuard } = await loadHerald();

const servers = {
  async http(port, guard) {
    const pay: RequestListener = (request, response) => {
      request.resume().on('end', () => response.end('paid'));
    };
    const middleware = guard?.middleware();
    const listener: RequestListener = middleware
      ? (request, response) => middleware(request, response, () => pay(request, response))
      : pay;
    await once(createServer(listener).listen(port, host), 'listening');
  },
  async hono(port, guard) {
    const [{ Hono }, { serve }] = await Promise.all([import('hono'), import('@hono/node-server')]);
    const { fetch } = new Hono().post('/orders', (context) => {
      const pay = async (): Promise<Response> => {
        await context.req.text();
        return context.text('paid');
      };
      return guard ? guard.respond(context.req.raw, pay) : pay();
    });
    await once(serve({ fetch, port, hostname: host }), 'listening');
  },
  async grpc(port, guard) {
    const paid = Buffer.from('paid');
    const pay: handleUnaryCall<Buffer, Buffer> = guard
      ? guard.unary(() => paid)
      : (_call, answer) => answer(null, paid);
    const server = new Server();
    server.register(payPath, pay, same, same, 'unary');
    await promisify(server.bindAsync.bind(server))(
      `${host}:${port}`,
      ServerCredentials.createInsecure(),
    );
  },
} satisfies Record<string, (port: number, guard: LeaderGuard | undefined) => Promise<void>>;

export type ServerKind = keyof typeof servers;

const functions = {
  /** Leads and serves. An unguarded server leads too, so that only the guard differs. */
  lead: async (
    { address, keys, seed }: Target,
    etcd: string,
    kind: ServerKind,
    isGuarded: boolean,
  ): Promise<void> => {
    const elections = { [election]: address };
    const elector = await createElector({
      cluster,
      etcd,
      elections,
      listen: seed,
      keys: `${keys}/elector`,
    });
    const guard = leaderGuard(elector, election);
    await servers[kind](Number(address.split(':')[1]), isGuarded ? guard : undefined);
    await eventually('the elector leads', () => guard.check() === undefined);
  },
};

export type ServerWorker = typeof functions;

serveWorker(functions);
