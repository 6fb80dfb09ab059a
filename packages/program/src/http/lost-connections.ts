/**
 * Ends connections whose peer has vanished, for example because its machine lost power or a
 * balancer forgot the connection.
 *
 * If a caller only listens, TCP acknowledgements are the only sign that it is still there. Node
 * does not expose them, and Linux waits for them for a quarter of an hour. So this module reads
 * Linux's own table of connections (`/proc/net/tcp` in proc(5); the columns are those of
 * `get_tcp4_sock` in `net/ipv4/tcp_ipv4.c`). On other systems only TCP's keep-alive probes are
 * left, which are sent on idle connections only.
 */
import { readFile, readlink } from 'node:fs/promises';
import type { Server, Socket } from 'node:net';

/**
 * How often the table is read. Also the idle time before TCP sends its ten keep-alive probes, one
 * per second.
 */
const intervalMs = 5_000;
/**
 * A connection counts as lost once the same bytes have been sent this many times without an
 * acknowledgement. Linux doubles the pause each time, so this takes about 13 s on a local network.
 */
const triesMax = 6;

/** Watches the connections of `server` until it is closed. */
export function endLostConnections(server: Server): void {
  const sockets = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    socket.setKeepAlive(true, intervalMs);
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  const timer = setInterval(() => {
    if (sockets.size > 0) void endLost(sockets);
  }, intervalMs).unref();
  server.once('close', () => {
    clearInterval(timer);
  });
}

async function endLost(sockets: ReadonlySet<Socket>): Promise<void> {
  const lost = await findLostSockets();
  if (lost.size === 0) return;
  for (const socket of [...sockets]) {
    if (lost.has(await socketName(socket))) socket.destroy();
  }
}

/** Names of all sockets whose bytes are not acknowledged. */
async function findLostSockets(): Promise<ReadonlySet<string>> {
  const lost = new Set<string>();
  for (const table of ['tcp', 'tcp6']) {
    const text = await readFile(`/proc/self/net/${table}`, 'latin1').catch(() => '');
    for (const line of text.split('\n').slice(1)) {
      const [, , , , queues = '', , resent = '', , probes = '', inode = ''] = line
        .trim()
        .split(/\s+/);
      const isWaiting = parseInt(queues, 16) > 0;
      // Linux counts the attempts either as retransmissions or as probes, depending on whether the
      // first attempt reached the network. So both columns are added.
      const tries = parseInt(resent, 16) + Number(probes);
      if (isWaiting && tries >= triesMax) lost.add(`socket:[${inode}]`);
    }
  }
  return lost;
}

/** The name of the socket in `/proc`; empty if it is closed. */
async function socketName(socket: Socket): Promise<string> {
  const { _handle: handle } = socket as { _handle?: { readonly fd?: number } | null };
  return readlink(`/proc/self/fd/${handle?.fd}`).catch(() => '');
}
