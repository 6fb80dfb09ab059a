/** Tests which expiry dates a process reports for its files. The test is in this package because it needs a CA. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expiriesOf } from '@herald/wire';
import { CertificateAuthority } from './authority.ts';

const dayMs = 24 * 3_600_000;
const startMs = Date.UTC(2030, 0, 1);
const until = (day: number) => ({ validFromMs: startMs, expiresAtMs: startMs + day * dayMs });

function expiriesOn(day: number, inUse: Parameters<typeof expiriesOf>[0]): readonly string[] {
  return expiriesOf(inUse, startMs + day * dayMs).map(
    ({ expiresAtMs, file, subject }) => `${file} ${subject} ${(expiresAtMs - startMs) / dayMs}`,
  );
}

test("a process's own CA is reported even after it expires, other CAs only before, and a renewed CA with its new date", async () => {
  const ours = await CertificateAuthority.create('ours', until(20));
  const other = await CertificateAuthority.create('other', until(5));
  const later = await CertificateAuthority.create('later', until(500));
  const { cert } = await ours.issue({ commonName: 'a', ...until(90) });
  const ca = later.ca + ours.ca + other.ca;
  const tls = { material: { ca, cert } };
  assert.deepEqual(expiriesOn(1, { tls }), ['cert CN=a 90', 'ca CN=other 5']);
  assert.deepEqual(expiriesOn(30, { tls }), ['cert CN=a 90', 'ca CN=ours 20']);
  const renewed = { material: { ca: ca + (await ours.renewed(until(200))).ca, cert } };
  assert.deepEqual(expiriesOn(10, { tls: renewed }), ['cert CN=a 90', 'ca CN=ours 200']);
});

test('the expiries of the files for etcd are reported, including the chain of the client certificate', async () => {
  const issuer = await CertificateAuthority.create('issuer', until(7));
  const ofEtcd = await CertificateAuthority.create('etcd', until(3));
  const { cert } = await issuer.issue({ commonName: 'a', ...until(90) });
  const etcd = { ca: ofEtcd.ca, cert: cert + issuer.ca };
  assert.deepEqual(expiriesOn(10, { etcd }), ['etcd-cert CN=issuer 7', 'etcd-ca CN=etcd 3']);
  assert.deepEqual(expiriesOn(10, {}), []);
});
