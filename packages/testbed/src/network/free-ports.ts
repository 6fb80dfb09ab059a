/**
 * Finds free TCP ports. They lie below the ports that the system gives to outgoing
 * connections, so that a process which is stopped and started again finds its port still free.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, type ListenOptions, type Server } from 'node:net';
import { TestbedError } from '../testbed-error.ts';

const portMin = 10_240;
/** Linux uses the ports from 32768 on for outgoing connections. Other systems start at 49152. */
const portMax = 32_767;
/** Concurrent processes have different ids, so they start their search at different ports. */
const portsPerProcess = 100;

let nextPort =
  portMin + ((process.pid * portsPerProcess) % (portMax + 1 - portMin - portsPerProcess));

/**
 * Finds `count` different ports that are free on `host`. They stay reserved while this
 * process runs, so that a stopped server can be restarted on its port.
 *
 * @param from the first port to try; default: where the last search ended
 */
export async function takeFreePorts(
  count: number,
  host = '127.0.0.1',
  from = nextPort,
): Promise<number[]> {
  nextPort = from;
  const ports: number[] = [];
  for (let tried = 0; ports.length < count; tried++) {
    if (tried > portMax - portMin) throw new TestbedError('failed', `no free TCP port on ${host}`);
    const port = nextPort;
    nextPort = port === portMax ? portMin : port + 1;
    if ((await isFree({ port, host })) && (await reserve(port))) ports.push(port);
  }
  return ports;
}

/**
 * Reserves a port by listening on an abstract Unix socket that is named after it. Such a socket
 * needs no file and ends with its process. Like the port, it belongs to one network namespace.
 */
async function reserve(port: number): Promise<boolean> {
  if (process.platform !== 'linux') return reserveByUdp(port);
  const reservation = await listen({ path: `\0herald-testbed-port-${port}` });
  reservation?.unref();
  return reservation !== undefined;
}

/**
 * macOS has no abstract sockets, so a UDP port stands in. It lies between our ports and those that
 * macOS gives out, where no server of a test wants it.
 */
async function reserveByUdp(port: number): Promise<boolean> {
  const reservation = createSocket('udp4').unref();
  reservation.bind({ port: portMax + 1 + (port % 16_384), address: '127.0.0.1', exclusive: true });
  try {
    await once(reservation, 'listening');
    return true;
  } catch (error) {
    reservation.close();
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return false;
    throw error;
  }
}

async function isFree(place: ListenOptions): Promise<boolean> {
  const server = await listen(place);
  if (server === undefined) return false;
  server.close();
  await once(server, 'close');
  return true;
}

/** Undefined if the address is in use. */
async function listen(place: ListenOptions): Promise<Server | undefined> {
  const server = createServer().listen({ exclusive: true, ...place });
  try {
    await once(server, 'listening');
    return server;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return undefined;
    throw error;
  }
}
