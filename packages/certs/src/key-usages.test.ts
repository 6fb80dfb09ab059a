import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Conditions, watchUsages, type KeyUsage } from '@herald/wire';
import { CertificateAuthority } from './authority.ts';

const authority = await CertificateAuthority.create();
const issue = (usages: readonly KeyUsage[]) => authority.issue({ hosts: ['a'], usages });
const both = ['serverAuth', 'clientAuth'] as const;

for (const [title, first, renewed, hasPeers, lost] of [
  ['that loses clientAuth is reported', both, ['serverAuth'], true, 'clientAuth'],
  ['that loses serverAuth is reported', both, ['clientAuth'], true, 'serverAuth'],
  ['of a lone member is not reported', both, ['serverAuth'], false, undefined],
  [
    'that lacks the same usage as before is not reported',
    ['serverAuth'],
    ['serverAuth'],
    true,
    undefined,
  ],
] as const) {
  test(`K9: a renewal ${title}`, async () => {
    using conditions = new Conditions({ nowMs: () => 0 });
    const reported = () => /lacks (\w+)/.exec(conditions.list()[0]?.text ?? '')?.[1];
    const tls = { material: await issue(first) };
    watchUsages(conditions, tls, () => hasPeers);
    tls.material = await issue(renewed);
    assert.equal(reported(), lost);
    tls.material = await issue(both);
    assert.equal(reported(), undefined);
  });
}
