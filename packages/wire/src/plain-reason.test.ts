import assert from 'node:assert/strict';
import { test } from 'node:test';
import { localFailures, readableReason } from './plain-reason.ts';

test('errors of grpc-js are shown without codes and notes', () => {
  const failed = 'No connection established. Last error: Error: ';
  for (const [reason, expected] of [
    [
      `14 UNAVAILABLE: ${failed}connect ECONNREFUSED 127.0.0.1:1. Resolution note: `,
      'connection refused',
    ],
    [`${failed}certificate has expired. Resolution note: `, 'certificate has expired'],
    ['4 DEADLINE_EXCEEDED: Deadline exceeded after 2.001s,LB pick: 0.1s', 'no answer in time'],
    ['14 UNAVAILABLE: Name resolution failed for target dns:etcd-1:2379', 'host etcd-1 is unknown'],
    ['14 UNAVAILABLE: etcdserver: no leader', 'etcdserver: no leader'],
    [
      `${failed}connect EADDRNOTAVAIL ::1:7400 - Local (:::0). Resolution note: `,
      localFailures.EADDRNOTAVAIL,
    ],
    [`${failed}read ECONNRESET (2026-01-02T03:04:05.678Z)`, 'the other end closed the connection'],
    ['getaddrinfo EAI_AGAIN web', 'host web is unknown'],
    ['Parse Error: Expected HTTP/', 'that port does not speak HTTP/1'],
    [`${failed}Protocol error (2026-01-02T03:04:05.678Z)`, 'that port does not speak gRPC'],
    ['bye', 'bye'],
  ] as const) {
    assert.equal(readableReason(reason), expected);
  }
});
