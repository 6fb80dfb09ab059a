/** Counts TLS handshakes by wrapping `tls.connect`, which grpc-js calls too, because Node has no event for them. */
import { syncBuiltinESMExports } from 'node:module';
import type { Socket } from 'node:net';
import tls from 'node:tls';

/**
 * Counts the TLS handshakes that this process begins as a client from now on. The counts are by the
 * server's port, which on one machine identifies the server.
 */
export function countHandshakes(): ReadonlyMap<number, number> {
  const counts = new Map<number, number>();
  tls.connect = new Proxy(tls.connect, {
    apply: (connect, self, args): unknown => {
      // grpc-js passes a socket that is already connected.
      const [{ socket }] = args as [{ readonly socket?: Socket }];
      const port = socket?.remotePort ?? 0;
      counts.set(port, (counts.get(port) ?? 0) + 1);
      return Reflect.apply(connect, self, args);
    },
  });
  syncBuiltinESMExports();
  return counts;
}
