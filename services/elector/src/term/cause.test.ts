import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeCause, isUnplanned } from './cause.ts';

test('P16: every cause counts as unplanned except shutdown, step-down, pause, unknown and exit code 0', () => {
  const planned = ['shutdown', 'step-down', 'pause', 'unknown'] as const;
  const unplanned = [
    'failed-check',
    'program-exited',
    'blocked',
    'etcd-unreachable',
    'etcd-refused',
    'etcd-restored',
    'revoked',
    'cluster-refused',
    'crashed',
    'vanished',
  ] as const;
  assert.deepEqual(
    [...planned, ...unplanned].filter((code) => isUnplanned({ code })),
    unplanned,
  );
  assert.equal(isUnplanned({ code: 'program-exited', exitCode: 0 }), false);
});

test('describeCause() adds the signal name to an exit code such as 137', () => {
  assert.deepEqual(
    [3, 137].map((exitCode) => describeCause({ code: 'program-exited', exitCode })),
    ['program exited with 3', 'program exited with 137 (SIGKILL)'],
  );
});
