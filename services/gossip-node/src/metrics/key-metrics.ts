/** Metrics of a member's certificate and keys, which show how far a rotation has come. */
import type { Credentials } from '@herald/wire';
import { samplesOf } from './metrics.ts';
import type { Metrics } from './metrics.ts';

export function exposeKeys(metrics: Metrics, { reloads, signer, tls, trust }: Credentials): void {
  metrics.counter(
    'herald_reloads_total',
    'Replaced files with keys or certificates; refused: the previous ones stay in use',
    () => samplesOf('outcome', reloads),
  );
  if (tls === undefined) return;
  metrics.gauge(
    'herald_certificate_expiry_timestamp_seconds',
    'When the certificate in use expires, in seconds since 1970',
    () => [{ value: tls.expiresAtMs / 1_000 }],
  );
  const addGauge = (name: string, help: string, keyIds: () => readonly string[]): void => {
    metrics.gauge(`herald_${name}`, help, () =>
      keyIds().map((keyId) => ({ labels: { key_id: keyId }, value: 1 })),
    );
  };
  addGauge('trusted_key', '1 for each trusted signing key', () => trust?.keyIds ?? []);
  if (signer !== undefined) {
    addGauge('signing_key', '1 for the key that records are signed with', () => [signer.keyId]);
  }
}
