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
import { createReadStream } from 'node:fs';
import type { Server, ServerResponse } from 'node:http';
import { SocketAddress, type AddressInfo, type Socket } from 'node:net';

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

export function endLostConnections(server: Server): void {
  const latest = new Map<Socket, ServerResponse>();
  server.on('connection', (socket: Socket) => {
    socket.setKeepAlive(true, intervalMs);
    socket.once('close', () => latest.delete(socket));
  });
  server.on('request', ({ socket }, response) => latest.set(socket, response));
  const seenOpen = new WeakSet<ServerResponse>();
  let scan: Promise<void> | undefined;
  // The table lists every socket of the machine, so it is read only for answers that last. These
  // are event streams, and large answers that are not acknowledged. Other connections time out.
  const timer = setInterval(() => {
    const lasting: Socket[] = [];
    for (const [socket, response] of latest) {
      if (response.writableFinished) continue;
      if (seenOpen.has(response)) lasting.push(socket);
      seenOpen.add(response);
    }
    if (lasting.length === 0) return;
    scan ??= endLost(lasting, server.address() as AddressInfo | null).finally(() => {
      scan = undefined;
    });
  }, intervalMs).unref();
  server.once('close', () => {
    clearInterval(timer);
  });
}

async function endLost(sockets: readonly Socket[], own: AddressInfo | null): Promise<void> {
  if (own === null) return;
  const table = createReadStream(
    `/proc/self/net/${own.family === 'IPv6' ? 'tcp6' : 'tcp'}`,
    'latin1',
  );
  const lost = await findLostSockets(table, own.port).catch(() => new Set());
  for (const socket of sockets) {
    if (lost.has(`${socket.remoteAddress?.replace(/%.*/, '')} ${socket.remotePort}`))
      socket.destroy();
  }
}

/** The peers of this local port that do not acknowledge its bytes, as `ADDRESS PORT`. */
export async function findLostSockets(
  table: AsyncIterable<string>,
  port: number,
): Promise<ReadonlySet<string>> {
  const hex = port.toString(16).toUpperCase().padStart(4, '0');
  const ownRows = new RegExp(`: [\\dA-F]+:${hex} .*`, 'g');
  const lost = new Set<string>();
  let rest = '';
  for await (const slice of table) {
    const text = rest + slice;
    const end = text.lastIndexOf('\n') + 1;
    rest = text.slice(end);
    for (const [row] of text.slice(0, end).matchAll(ownRows)) {
      const [, , peer = '', , queues = '', , resent = '', , probes = ''] = row.split(/\s+/);
      const isWaiting = parseInt(queues, 16) > 0;
      // Linux counts the attempts either as retransmissions or as probes, depending on whether the
      // first attempt reached the network. So both columns are added.
      const tries = parseInt(resent, 16) + Number(probes);
      if (isWaiting && tries >= triesMax) lost.add(peerIn(peer));
    }
  }
  return lost;
}

/** The table has an address as hexadecimal words of 32 bits, in the machine's byte order. */
function peerIn(column: string): string {
  const [hex = '', port = ''] = column.split(':');
  const words = Uint32Array.from(hex.match(/.{8}/g) ?? [], (word) => parseInt(word, 16));
  const bytes = Buffer.from(words.buffer);
  const groups = bytes.toString('hex').replace(/.{4}\B/g, '$&:');
  const address =
    words.length === 1
      ? bytes.join('.')
      : new SocketAddress({ address: groups, family: 'ipv6' }).address;
  return `${address} ${parseInt(port, 16)}`;
}
