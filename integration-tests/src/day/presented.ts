/** Checks from outside which certificate a member uses. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { eventually } from '@herald/testbed';
import type { Ground, Role } from './ground.ts';

/** Waits until the member presents the newest certificate of its role. */
export async function untilPresented(
  ground: Ground,
  role: Role,
  member: { readonly host: string; readonly port: number },
): Promise<void> {
  const wanted = new X509Certificate(readFileSync(join(ground.issuedKeys(role), 'cert.pem')));
  const [ca, cert, key] = ['ca.pem', 'cert.pem', 'cert.key'].map((file) =>
    readFileSync(join(ground.issuedKeys('client'), file)),
  );
  const isPresented = async (): Promise<boolean> => {
    const socket = connect({
      ...member,
      ca,
      cert,
      key,
      servername: 'herald',
      ALPNProtocols: ['h2'],
    });
    await once(socket, 'secureConnect');
    const { fingerprint256 } = socket.getPeerCertificate();
    socket.destroy();
    return fingerprint256 === wanted.fingerprint256;
  };
  await eventually(`${member.host} to use its new certificate`, isPresented, { pollMs: 1_000 });
}
