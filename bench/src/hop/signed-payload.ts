/** The message of the bare relays: an Ed25519 signature, as Herald uses, followed by the signed bytes. */
import { createPublicKey, generateKeyPairSync, sign, verify } from 'node:crypto';
import { TestbedError } from '@herald/testbed';
import { payloadBytes } from '../bare-relay.ts';

const signatureBytes = 64;

export function signedPayload(): { readonly payload: Buffer; readonly publicKey: string } {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  const content = Buffer.alloc(payloadBytes - signatureBytes);
  return {
    payload: Buffer.concat([sign(null, content, privateKey), content]),
    publicKey: Buffer.from(publicKey.export({ type: 'spki', format: 'pem' })).toString(),
  };
}

export function signatureCheck(publicKey: string): (payload: Buffer) => void {
  const key = createPublicKey(publicKey);
  return (payload) => {
    if (!verify(null, payload.subarray(signatureBytes), key, payload.subarray(0, signatureBytes)))
      throw new TestbedError('failed', 'a bare relay received a bad signature');
  };
}
