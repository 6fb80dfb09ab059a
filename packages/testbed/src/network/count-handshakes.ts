/** Node has no event for a TLS connection that a process opens, so `tls.connect` is wrapped. grpc-js calls it, too. */
import { syncBuiltinESMExports } from 'node:module';
import tls from 'node:tls';

/** Returns a function that tells how many TLS handshakes this process has begun as a client since this call. */
export function countHandshakes(): () => number {
  let count = 0;
  tls.connect = new Proxy(tls.connect, {
    apply: (connect, self, args): unknown => {
      count++;
      return Reflect.apply(connect, self, args);
    },
  });
  syncBuiltinESMExports();
  return () => count;
}
