/**
 * HTTPS servers on loopback. Only slow tests may import this file, because it needs `openssl`, and switches off the
 * checks of certificates for its process.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import type { Socket } from 'node:net';
import { portOf } from '@herald/testbed';

process.env['NODE_TLS_REJECT_UNAUTHORIZED'] = '0';
const request =
  'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=test -addext subjectAltName=IP:127.0.0.1';
/** The servers' key and certificate. */
export const pem = execFileSync('openssl', request.split(' '), { stdio: 'pipe' });

export type TlsServer = 'both protocols' | 'HTTP/2';

export interface TlsService extends Disposable {
  readonly address: string;
}

export async function serveTls(
  kind: TlsServer,
  handle: (request: Http2ServerRequest, response: Http2ServerResponse) => void,
): Promise<TlsService> {
  const server = createSecureServer({ key: pem, cert: pem, allowHTTP1: kind !== 'HTTP/2' }, handle);
  const sockets = new Set<Socket>();
  server.on('secureConnection', (socket: Socket) => sockets.add(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    address: `127.0.0.1:${String(portOf(server))}`,
    [Symbol.dispose]() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
