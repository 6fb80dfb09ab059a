import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdBugs, judgeVersion } from './etcd-versions.ts';

test('a release of etcd has the faults that later releases of its minor version fixed', () => {
  const faultsOf = (version: string) => {
    const [found = ''] = judgeVersion(version) ?? [];
    return etcdBugs.filter(({ does }) => found.includes(does)).length;
  };
  assert.deepEqual(
    ['3.4.20', '3.4.23', '3.4.37', '3.4.42', '3.5.0', '3.5.21', '3.6.0', '3.6.5'].map(faultsOf),
    [8, 6, 4, 0, 9, 4, 4, 2],
  );
  assert.deepEqual(['3.4.19', '3.5.6', '3.5.7'].map(faultsOf), [9, 7, 6]);
  for (const version of ['3.5.28', '3.6.9', '3.6.15', '3.7.0', '3.10.0', '4.0.0-alpha.1'])
    assert.equal(judgeVersion(version), undefined, version);
});

test('the remedy is the release that the manual recommends', () => {
  const remedyOf = (version: string) => judgeVersion(version)?.[1];
  const step = 'one minor version after the other';
  assert.equal(remedyOf('3.5.9'), 'upgrade it to 3.5.33 or later');
  assert.equal(remedyOf('3.6.0-rc.4'), 'upgrade it to 3.6.14 or later');
  for (const old of ['3.3.27', '3.4.23'])
    assert.equal(remedyOf(old), `upgrade it to 3.5.33 or later, ${step}`);
  assert.deepEqual(judgeVersion('3.4.45')?.[0], 'version 3.4.45 gets no more fixes');
});
