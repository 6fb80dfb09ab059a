import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judge, type LabReport, type Observed } from './report.ts';

const change = {
  cause: 'elected',
  epoch: 5,
  leaderId: 'elector-1',
  reached: 25,
  p50Ms: 1,
  p99Ms: 2,
  maxMs: 2,
  maxHops: 3,
  pushesPerNode: 1,
  detectMs: 0,
} as const;

const massFailure = {
  killed: 12,
  agreedMs: 1_500,
  reached: 13,
  survivors: 13,
  p99Ms: 2,
  maxMs: 2,
  backMs: 700,
};

const good: LabReport = {
  nodes: 25,
  electors: 3,
  etcd: { version: '3.4.23', clientConnections: 6 },
  startup: { readyMs: 1_000 },
  changes: [change, { ...change, cause: 'crash', epoch: 9 }],
  client: { calls: 40, redirects: 0, retries: 7, failures: 0, wrongLeader: 0 },
  idle: { cpuCores: 0.1, rssMiB: 300, framesPerNodePerSecond: 3, bytesPerNodePerSecond: 300 },
  members: { allKnownMs: 900, massFailure },
};
const seen: Observed = { overlaps: 0, leaderships: 2, epochInEtcd: 9n, epochInHerald: 9n };

function broken(report: LabReport, observed = seen): readonly string[] {
  return judge(report, observed)
    .filter(({ held }) => !held)
    .map(({ promise }) => promise);
}

function afterFailure(changed: Partial<typeof massFailure>): LabReport {
  return { ...good, members: { ...good.members, massFailure: { ...massFailure, ...changed } } };
}

test('a good run keeps every promise', () => {
  assert.deepEqual(broken(good), []);
});

test('each promise can be broken independently', () => {
  const parts: readonly (readonly [string, LabReport, Observed?])[] = [
    ['one leader at a time', good, { ...seen, overlaps: 1 }],
    ['as etcd says', good, { ...seen, epochInEtcd: 5n }],
    ['as etcd says', good, { ...seen, epochInEtcd: undefined, epochInHerald: undefined }],
    ['every node heard', { ...good, changes: [{ ...change, reached: 24 }] }],
    ['epochs only grow', { ...good, changes: [change, change] }],
    ['clients find it', { ...good, client: { ...good.client, failures: 1 } }],
    ['clients find it', { ...good, client: { ...good.client, wrongLeader: 1 } }],
    ['clients find it', { ...good, client: { ...good.client, calls: 0 } }],
    ['etcd has few clients', { ...good, etcd: { version: '3.4.23', clientConnections: 7 } }],
    ['members are known', { ...good, members: { allKnownMs: 20_001, massFailure } }],
    ['losses are noticed', afterFailure({ agreedMs: 10_001 })],
    ['losses are noticed', afterFailure({ reached: 12 })],
  ];
  for (const [promise, report, observed] of parts) {
    assert.deepEqual(broken(report, observed), [promise]);
  }
});

test('the promise about lost nodes is left out if one process hosts all nodes', () => {
  const report = { ...good, members: { allKnownMs: 900, massFailure: null } };
  const promises = judge(report, seen).map(({ promise }) => promise);
  assert.ok(!promises.includes('losses are noticed'));
});

test('connections that cannot be counted are not judged', () => {
  const report = { ...good, etcd: { version: '3.6.0', clientConnections: null } };
  const promises = judge(report, seen).map(({ promise }) => promise);
  assert.ok(!promises.includes('etcd has few clients'));
});
