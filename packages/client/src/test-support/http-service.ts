/** An HTTP server on loopback for tests of `client.fetch`. */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { listenOnLoopback, portOf } from '@herald/testbed';

export type Handler = (request: IncomingMessage, response: ServerResponse, body: Buffer) => void;

export interface HttpService {
  readonly address: string;
  /** Resets its connections and refuses new ones. */
  readonly kill: () => void;
}

/** Calls `handle` for each request that has arrived in full. */
export async function serve(handle: Handler): Promise<HttpService> {
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => handle(request, response, Buffer.concat(chunks)));
  });
  await listenOnLoopback(server);
  return {
    address: `127.0.0.1:${portOf(server)}`,
    kill: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}

/** Sends the same NOT_LEADER response as the guard's middleware. */
export function refuse(response: ServerResponse, status = 421): void {
  response.writeHead(status, { 'herald-reason': 'NOT_LEADER', connection: 'close' });
  response.end('this server does not lead\n');
}
