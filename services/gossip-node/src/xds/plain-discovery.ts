/** xDS without encryption, for clients on this machine that have no certificate. */
import { setMaxListeners } from 'node:events';
import type { AddressInfo } from 'node:net';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { joinAddress, limits } from '@herald/core';
import { drain, listenOn } from '@herald/member';
import { limitConnections, type ListenAddress } from '@herald/program';
import type { Logger } from '@herald/program/log';
import { channelOptions } from '@herald/wire';
import { addDiscovery, type DiscoveryOptions } from './discovery-service.ts';
import type { LeaderSource } from './leader-endpoints.ts';

/** How long clients may take to read the end of their streams. */
const drainMs = 500;

interface PlainDiscovery extends AsyncDisposable {
  /** `host:port` */
  readonly address: string;
}

/** @throws MemberError `ADDRESS_IN_USE` or `LISTEN_FAILED`. */
export async function startPlainDiscovery(
  member: LeaderSource,
  { host, port }: ListenAddress,
  options: Omit<DiscoveryOptions, 'closing'>,
  logger: Logger,
): Promise<PlainDiscovery> {
  const closing = new AbortController();
  setMaxListeners(0, closing.signal);
  const server = new Server(channelOptions.server);
  addDiscovery(server, member, { ...options, closing: closing.signal });
  const listener = await listenOn({ host, port });
  limitConnections(listener, limits.connectionsPerAddressMax, 'xDS', logger);
  const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
  listener.on('connection', (socket) => {
    injector.injectConnection(socket);
  });
  return {
    address: joinAddress({ host, port: (listener.address() as AddressInfo).port }),
    async [Symbol.asyncDispose]() {
      closing.abort();
      listener.close();
      await drain(server, drainMs);
      server.forceShutdown();
    },
  };
}
