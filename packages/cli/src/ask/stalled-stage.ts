/**
 * Finds where a connection stalls. gRPC reports the same time-out for a firewall, a frozen process and a slow answer.
 */
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { splitAddress, type Address } from '@herald/core';
import type { TlsMaterial } from '@herald/wire';
import { socketLookup } from '@herald/wire/look-up-host';

export type StalledStage = 'connection' | 'handshake' | 'answer';

/** The first stage that has not succeeded when `signal` aborts. No request is sent, so the peer is not verified. */
export async function findStalledStage(
  address: Address,
  tls: TlsMaterial | undefined,
  signal: AbortSignal,
): Promise<StalledStage> {
  const target = { ...splitAddress(address), lookup: socketLookup() };
  const socket =
    tls === undefined
      ? connect(target)
      : connectTls({
          ...target,
          cert: tls.cert,
          key: tls.key,
          rejectUnauthorized: false,
          ALPNProtocols: ['h2'],
        });
  const session = connectHttp2('http://herald', { createConnection: () => socket });
  // Only the stage matters, because the call that has failed gives the reason.
  session.on('error', () => undefined);
  let stage: StalledStage = 'connection';
  try {
    await once(socket, 'connect', { signal });
    stage = 'handshake';
    const greeted = once(session, 'remoteSettings', { signal }).then(() => 'answer' as const);
    return await Promise.race([greeted, once(session, 'close').then(() => stage)]);
  } catch {
    return stage;
  } finally {
    session.destroy();
    socket.destroy();
  }
}
