/**
 * Finds out whether a certificate may accept connections, and open them. OpenSSL decides that by the certificate's extended
 * key usage, key usage and Netscape type, and by its CAs (`X509_check_purpose`). So the certificate is tried in a
 * handshake with itself, in memory.
 */
import { X509Certificate } from 'node:crypto';
import { Duplex } from 'node:stream';
import { connect, createServer, type SecureContextOptions, type TLSSocket } from 'node:tls';

const usages = [
  ['serverAuth', '1.3.6.1.5.5.7.3.1'],
  ['clientAuth', '1.3.6.1.5.5.7.3.2'],
] as const;

export type KeyUsage = (typeof usages)[number][0];

/** Also reads the extended key usage, because a handshake in Deno does not report a wrong purpose. */
export async function missingUsages(context: SecureContextOptions): Promise<readonly KeyUsage[]> {
  const allowed = new X509Certificate(String(context.cert)).keyUsage as string[] | undefined;
  const refused = await refusedInHandshake(context);
  return usages.flatMap(([usage, id]) =>
    refused.includes(usage) || allowed?.includes(id) === false ? usage : [],
  );
}

/** Returns no usage if the handshake fails for another reason. */
function refusedInHandshake(context: SecureContextOptions): Promise<readonly KeyUsage[]> {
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
