/** A server that does no work, in a process of its own. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { promisify } from 'node:util';
import { Server, ServerCredentials, type handleUnaryCall } from '@grpc/grpc-js';
import { createElector, leaderGuard } from '@herald/elector';
import { eventually, serveWorker } from '@herald/testbed';
import { nodeService } from '@herald/wire';
import { cluster, election, host, payPath, same, tlsIn, type Target } from './setting.ts';

const portIn = (address: string): number => Number(address.split(':')[1]);

async function serveHttp(address: string, listener: RequestListener): Promise<void> {
  await once(createServer(listener).listen(portIn(address), host), 'listening');
}

async function serveGrpc(
  server: Server,
  address: string,
  path: string,
  answer: Buffer,
  credentials = ServerCredentials.createInsecure(),
): Promise<void> {
  const handler: handleUnaryCall<Buffer, Buffer> = (_call, done) => done(null, answer);
  server.register(path, handler, same, same, 'unary');
  await promisify(server.bindAsync.bind(server))(address, credentials);
}

const functions = {
  /** Leads and serves. An unguarded server leads too, so that only the guard differs. */
  lead: async (
    { address, keys, seed }: Target,
    etcd: string,
    protocol: 'http' | 'grpc',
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
    if (protocol === 'grpc') {
      const server = new Server(isGuarded ? { interceptors: [guard.interceptor()] } : {});
      await serveGrpc(server, address, payPath, Buffer.from('paid'));
    } else {
      const pay: RequestListener = (request, response) => {
        request.resume().on('end', () => response.end('paid'));
      };
      const middleware = guard.middleware();
      const guarded: RequestListener = (request, response) =>
        middleware(request, response, () => pay(request, response));
      await serveHttp(address, isGuarded ? guarded : pay);
    }
    await eventually('the elector leads', () => guard.check() === undefined);
  },

  /** Repeats one answer of a node, which is the least that a lookup can cost. */
  repeat: async (
    { address, keys }: Target,
    protocol: 'grpc' | 'http' | 'dns',
    bytes: Uint8Array,
  ): Promise<void> => {
    const answer = Buffer.from(bytes);
    if (protocol === 'grpc') {
      const { ca, cert, key } = tlsIn(`${keys}/node`);
      const own = ServerCredentials.createSsl(ca, [{ private_key: key, cert_chain: cert }], true);
      await serveGrpc(new Server(), address, nodeService.getLeader.path, answer, own);
    } else if (protocol === 'http') {
      await serveHttp(address, (_request, response) => response.end(answer));
    } else {
      const socket = createSocket('udp4', (_query, from) => socket.send(answer, from.port, host));
      await once(socket.bind(portIn(address), host), 'listening');
    }
  },
};

export type ServerWorker = typeof functions;

serveWorker(functions);
