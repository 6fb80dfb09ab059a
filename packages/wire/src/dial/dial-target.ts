/** Builds dial targets that grpc-js takes literally, whatever the host is called. */
import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import type { ChannelCredentials } from '@grpc/grpc-js';

/**
 * The target for `host:port`. grpc-js reads a bare address as a URI, so a host called `dns`, `ipv4`
 * or `herald` would be taken for a scheme, and `unix` for a file.
 */
export function dialTarget(address: string): string {
  return `dns:${address}`;
}

/** Changes the credentials so that they never send an IP address as the TLS server name. */
export function withoutAddressAsServerName(channel: ChannelCredentials): ChannelCredentials {
  const createConnector = channel._createSecureConnector.bind(channel);
  channel._createSecureConnector = (...options) => {
    const connector = createConnector(...options);
    omitAddressAsName(connector);
    return connector;
  };
  return channel;
}

/**
 * grpc-js sends the host as the server name, even if it is an IP address. TLS does not allow that
 * (RFC 6066, section 3), and Node 26 rejects it. Without a server name, the certificate is still
 * checked against the host.
 *
 * @param connector The object that grpc-js creates from credentials for one connection.
 */
export function omitAddressAsName(connector: unknown): void {
  const { connectionOptions } = connector as { readonly connectionOptions?: ConnectionOptions };
  if (isIP(connectionOptions?.servername ?? '') !== 0) delete connectionOptions?.servername;
}
