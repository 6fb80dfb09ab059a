/**
 * A UDP port that sends each answer from the address to which the question was sent, because
 * clients drop answers from any other address. Node neither reports where a datagram was sent, nor
 * lets a program choose the source address. So for `0.0.0.0` and `::` this module opens one socket
 * for each address of the machine.
 */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { RequestAddresses } from '@herald/program';

/** How soon new addresses of the machine are served. */
const refreshMs = 5_000;

/** @param answer Sends one datagram back. It is no error if the client is gone. */
export type Receive = (
  bytes: Buffer,
  requestAddresses: RequestAddresses,
  answer: (bytes: Buffer) => void,
) => void;

/** @param address An IP address. */
export async function openUdpPort(
  address: string,
  port: number,
  receive: Receive,
): Promise<AsyncDisposable> {
  const sockets = new Map<string, Socket>();
  let isClosed = false;
  const bindMissing = async (): Promise<void> => {
    const wanted = addressesFor(address);
    for (const [bound, socket] of sockets) {
      if (wanted.includes(bound)) continue;
      sockets.delete(bound);
      socket.close();
    }
    for (const each of wanted.filter((missing) => !sockets.has(missing))) {
      const socket = await bind(each, port);
      if (socket === undefined) continue;
      if (isClosed) return void socket.close();
      sockets.set(each, socket);
      socket.on('message', (bytes, { address: sender, port: senderPort }) => {
        receive(bytes, { remoteAddress: sender, localAddress: each }, (answer) => {
          if (sockets.get(each) === socket)
            socket.send(answer, senderPort, sender, () => undefined);
        });
      });
    }
  };
  const close = async (): Promise<void> => {
    isClosed = true;
    clearInterval(refreshing);
    const open = [...sockets.values()];
    sockets.clear();
    await Promise.all(open.map((socket) => new Promise<void>((done) => socket.close(done))));
  };
  const refreshing = setInterval(() => {
    bindMissing().catch(() => undefined); // and tried again
  }, refreshMs).unref();
  try {
    await bindMissing();
  } catch (error) {
    await close();
    throw error;
  }
  return { [Symbol.asyncDispose]: close };
}

function addressesFor(address: string): readonly string[] {
  if (address !== '0.0.0.0' && address !== '::') return [address];
  return Object.entries(networkInterfaces()).flatMap(([name, all = []]) =>
    all
      // Link-local addresses need the name of their interface.
      .map((each) => (each.address.startsWith('fe80:') ? `${each.address}%${name}` : each.address))
      .filter((each) => address === '::' || !isIPv6(each)),
  );
}

/** Returns undefined if the machine does not have the address yet, or has it no longer. */
async function bind(address: string, port: number): Promise<Socket | undefined> {
  const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4');
  try {
    socket.bind(port, address);
    await once(socket, 'listening');
    return socket.on('error', () => undefined); // of a datagram before, whose sender is gone
  } catch (error) {
    socket.close();
    if ((error as NodeJS.ErrnoException).code === 'EADDRNOTAVAIL') return undefined;
    throw error;
  }
}
