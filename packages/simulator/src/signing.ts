/**
 * The signing keys and trusted keys of a simulation, which use the real scheme over real bytes.
 * Keys are derived from numbers, so that a replay has the same bytes.
 */
import { createPrivateKey, createPublicKey } from 'node:crypto';
import { parseClusterName, type ClusterName } from '@herald/core';
import { createRecordSigner, createTrustSet, type RecordSigner } from '@herald/wire';

export const simulatedCluster = parseClusterName('simulated');

/** The prefix before the 32 bytes of an Ed25519 key in PKCS#8 (RFC 8410). */
const pkcs8Start = Buffer.from('302e020100300506032b657004220420', 'hex');

function privateKeyOf(number: number) {
  const key = Buffer.concat([pkcs8Start, Buffer.alloc(32, number)]);
  return createPrivateKey({ key, format: 'der', type: 'pkcs8' });
}

/** @param number 0 to 255. Each number gives a different key. */
export function simulatedSigner(number: number, cluster: ClusterName): RecordSigner {
  const signingKey = privateKeyOf(number).export({ format: 'pem', type: 'pkcs8' });
  return createRecordSigner({ cluster, signingKey });
}

const electorsKey = 1;

/** All electors sign with one key. */
export const electorSigner = simulatedSigner(electorsKey, simulatedCluster);

/** All members trust only that key. */
export const simulatedTrust = createTrustSet({
  cluster: simulatedCluster,
  trustedKeys: createPublicKey(privateKeyOf(electorsKey)).export({ format: 'pem', type: 'spki' }),
});
