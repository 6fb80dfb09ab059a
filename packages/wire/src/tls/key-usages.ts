/**
 * Finds out whether a certificate may accept connections, and open them. OpenSSL decides that by the certificate's
 * extended key usage, key usage and Netscape type, and by its CAs (`X509_check_purpose`). So the certificate is tried
 * in a handshake with itself, in memory.
 */
import { Duplex } from 'node:stream';
import { connect, createServer, type SecureContextOptions, type TLSSocket } from 'node:tls';

export type KeyUsage = 'serverAuth' | 'clientAuth';

/** Returns no usage if the handshake fails for another reason, or in Deno, which does not report a wrong purpose. */
export function missingUsages(context: SecureContextOptions): Promise<readonly KeyUsage[]> {
  const near: Duplex = writingTo(() => far);
  const far = writingTo(() => near);
  const options = { ...context, rejectUnauthorized: false };
  return new Promise<readonly KeyUsage[]>((resolve, reject) => {
    const client = connect({ ...options, socket: near }).on('error', reject);
    createServer({ ...options, requestCert: true }, (server) => {
      server.on('error', reject);
      resolve([...refusedBy(client, 'serverAuth'), ...refusedBy(server, 'clientAuth')]);
    })
      .on('tlsClientError', reject)
      .emit('connection', far);
  })
    .catch(() => [])
    .finally(() => {
      for (const end of [near, far]) end.destroy();
    });
}

function refusedBy(socket: TLSSocket, usage: KeyUsage): readonly KeyUsage[] {
  return String(socket.authorizationError) === 'INVALID_PURPOSE' ? [usage] : [];
}

function writingTo(otherEnd: () => Duplex): Duplex {
  return new Duplex({
    read: () => undefined,
    write(chunk, _encoding, done) {
      queueMicrotask(() => otherEnd().push(chunk));
      done();
    },
  });
}
