/**
 * Performs TLS handshakes and passes on the connections that the gatekeeper admits. grpc-js could do so, but would
 * not report why a handshake failed, and would begin all handshakes of a starting fleet at once.
 */
import type { Server, Socket } from 'node:net';
import { createServer } from 'node:tls';
import type { Gatekeeper } from './gatekeeper.ts';
import { HandshakeQueue } from './handshake-queue.ts';

/**
 * A handshake takes three round trips and some milliseconds of CPU, so even a machine under full
 * load finishes within this time.
 */
const handshakeTimeoutMs = 10_000;

/** One queue for all servers of a process, because they share the event loop that handshakes block. */
const queue = new HandshakeQueue();

/**
 * A warning is logged once this many handshakes are queued. Together they need over a second of CPU, which exceeds a
 * client's default timeout.
 */
const backlogWarningThreshold = 256;

const notTlsPattern =
  /WRONG_VERSION|HTTP_REQUEST|UNSUPPORTED_PROTOCOL|PACKET_LENGTH|NO_SHARED|ALPN/i;

/**
 * @param listener The TCP server. Rotated certificates are picked up until it closes.
 * @returns a function that takes new connections
 */
export function createTlsAcceptor(
  listener: Server,
  gate: Gatekeeper,
  onAdmitted: (socket: Socket) => void,
): (socket: Socket) => void {
  // This TLS server does not listen on a port. The handshake queue passes connections to it.
  const handshakes = createServer({
    ...gate.tls.serverContext(),
    ALPNProtocols: ['h2'],
    requestCert: true,
    // The gatekeeper rejects bad certificates instead, because it reports a reason. Node would only
    // end the connection.
    rejectUnauthorized: false,
    handshakeTimeout: handshakeTimeoutMs,
  });
  /**
   * For each handshake in progress, the function that frees its slot in the queue. The key is the
   * address and port of the peer.
   */
  const releaseSlotByPeer = new Map<string, () => void>();
  handshakes.on('secureConnection', (socket) => {
    releaseSlotByPeer.get(peerOf(socket))?.();
    // An unhandled 'error' event would crash the process. It can be ignored here, because the gRPC streams fail too.
    socket.on('error', () => undefined);
    if (gate.admits(socket)) onAdmitted(socket);
    else socket.destroy();
  });
  handshakes.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
    const code = error.code ?? error.message;
    gate.refuse(notTlsPattern.test(code) ? 'not-tls' : 'handshake', code, socket.remoteAddress);
    socket.destroy();
  });
  const unsubscribe = gate.tls.onReplace(() => {
    handshakes.setSecureContext(gate.tls.serverContext());
  });
  listener.once('close', unsubscribe);
  return (socket) => {
    const peer = peerOf(socket);
    const begin = (done: () => void): void => {
      if (queue.waiting >= backlogWarningThreshold) gate.reportBacklog(queue.waiting);
      releaseSlotByPeer.set(peer, done);
      socket.once('close', () => {
        releaseSlotByPeer.delete(peer);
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
