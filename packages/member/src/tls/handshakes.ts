/**
 * Performs TLS handshakes and passes on the connections that the gatekeeper admits. grpc-js could do so, but would
 * not report why a handshake failed, and would begin all handshakes of a starting fleet at once.
 */
import type { Server, Socket } from 'node:net';
import { createServer } from 'node:tls';
import type { Gatekeeper } from './gatekeeper.ts';
import { HandshakeQueue } from './handshake-queue.ts';

/** Three round trips and some milliseconds of CPU. Even a machine under full load is fast enough. */
const handshakeTimeoutMs = 10_000;

/** One queue for all servers of a process, because they share the event loop that handshakes block. */
const queue = new HandshakeQueue();

/** So many waiting handshakes take over a second of CPU, which is longer than a client waits by default. */
const backlogLogged = 256;

const plainText = /WRONG_VERSION|HTTP_REQUEST|UNSUPPORTED_PROTOCOL|PACKET_LENGTH|NO_SHARED|ALPN/i;

/**
 * @param listener New certificates are used until it closes.
 * @returns a function that takes new connections
 */
export function secured(
  listener: Server,
  gate: Gatekeeper,
  admitted: (socket: Socket) => void,
): (socket: Socket) => void {
  // It does not listen. The queue passes connections to it.
  const handshakes = createServer({
    ...gate.tls.serverContext(),
    ALPNProtocols: ['h2'],
    requestCert: true,
    // The gatekeeper rejects with a reason. Node would only end the connection.
    rejectUnauthorized: false,
    handshakeTimeout: handshakeTimeoutMs,
  });
  /** Frees the slot of a handshake, by address and port of the peer. */
  const inProgress = new Map<string, () => void>();
  handshakes.on('secureConnection', (socket) => {
    inProgress.get(peerOf(socket))?.();
    // An error event without a listener would end the process. The streams of the connection notice that it broke.
    socket.on('error', () => undefined);
    if (gate.admits(socket)) admitted(socket);
    else socket.destroy();
  });
  handshakes.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
    const code = error.code ?? error.message;
    gate.refuse(plainText.test(code) ? 'not-tls' : 'handshake', code, socket.remoteAddress);
    socket.destroy();
  });
  const stopFollowing = gate.tls.onReplace(() => {
    handshakes.setSecureContext(gate.tls.serverContext());
  });
  listener.once('close', stopFollowing);
  return (socket) => {
    const peer = peerOf(socket);
    const begin = (done: () => void): void => {
      if (queue.waiting >= backlogLogged) gate.reportBacklog(queue.waiting);
      inProgress.set(peer, done);
      socket.once('close', () => {
        inProgress.delete(peer);
        done();
      });
      handshakes.emit('connection', socket);
    };
    queue.enter(socket, begin, (why) => {
      gate.refuse('handshake', why, socket.remoteAddress);
    });
  };
}

function peerOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
