/** Servers on ports that the system chooses. */
import { once } from 'node:events';
import type { Server } from 'node:net';
import { TestbedError } from '../testbed-error.ts';

/** Resolves with the port once the server listens on 127.0.0.1. */
export async function listenOnLoopback(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return portOf(server);
}

export function portOf(server: Pick<Server, 'address'>): number {
  const address = server.address();
  if (address === null || typeof address === 'string') {
    throw new TestbedError('bad-input', 'the server does not listen on a TCP port');
  }
  return address.port;
}
