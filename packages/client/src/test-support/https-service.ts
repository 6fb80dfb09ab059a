/**
 * HTTPS servers on loopback. Only slow tests may import this file, because it needs `openssl`, and switches off the
 * checks of certificates for its process.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import {
  createServer as createHttp2Server,
  createSecureServer,
  type Http2ServerRequest,
  type Http2ServerResponse,
} from 'node:http2';
import { createServer, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { portOf } from '@herald/testbed';

export const nodeMajor = Number.parseInt(process.versions.node);

process.env['NODE_TLS_REJECT_UNAUTHORIZED'] = '0';
const request =
  'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=test -addext subjectAltName=IP:127.0.0.1';
/** The servers' key and certificate. */
export const pem = execFileSync('openssl', request.split(' '), { stdio: 'pipe' });

/** Each of the last four differs in how it answers a handshake that offers only HTTP/1.1. */
export type TlsServer =
  | 'both protocols'
  | 'HTTP/1.1 without ALPN'
  /** Sends an alert, as Node's server does. */
  | 'HTTP/2'
  /** Completes the handshake without a protocol, as Go's server does. */
  | 'HTTP/2, ignoring the offer'
  /** Closes the connection, as a proxy does that routes by the offer. */
  | 'HTTP/2, closing'
  /** Agrees on HTTP/1.1, and then does not speak it. */
  | 'HTTP/2, accepting the offer';

/** The frame with which a server of HTTP/2 begins. */
const emptySettings = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);

export interface TlsService extends Disposable {
  readonly address: string;
  readonly connections: number;
  /** Resets all connections. */
  reset(): void;
}

export async function serveTls(
  kind: TlsServer,
  handle: (request: Http2ServerRequest, response: Http2ServerResponse) => void,
  port = 0,
): Promise<TlsService> {
  const keys = { key: pem, cert: pem };
  const server = createSecureServer({ ...keys, allowHTTP1: !kind.startsWith('HTTP/2') }, handle);
  const withoutAlpn =
    kind === 'HTTP/1.1 without ALPN'
      ? createHttpServer(handle as never)
      : createHttp2Server(handle);
  const isAccepting = kind === 'HTTP/2, accepting the offer';
  const handshakes = createTlsServer(
    { ...keys, ...(isAccepting && { ALPNProtocols: ['http/1.1'] }) },
    (socket) => {
      if (isAccepting)
        socket
          .on('error', () => undefined)
          .resume()
          .end(emptySettings);
      else withoutAlpn.emit('connection', socket);
    },
  );
  const sockets = new Set<Socket>();
  const listener = createServer((socket) => {
    sockets.add(socket.on('error', () => undefined));
    socket.once('data', (hello) => {
      socket.pause().unshift(hello);
      const lacksHttp2 = !hello.includes('http/1.1\x02h2') && !hello.includes('\x02h2\x08http');
      const ignoresOffer =
        kind === 'HTTP/1.1 without ALPN' || (lacksHttp2 && kind.endsWith('the offer'));
      if (lacksHttp2 && kind === 'HTTP/2, closing') socket.destroy();
      else (ignoresOffer ? handshakes : server).emit('connection', socket);
    });
  });
  await once(listener.listen(port, '127.0.0.1'), 'listening');
  return {
    address: `127.0.0.1:${String(portOf(listener))}`,
    get connections() {
      return sockets.size;
    },
    reset() {
      for (const socket of sockets) socket.resetAndDestroy();
    },
    [Symbol.dispose]() {
      listener.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
