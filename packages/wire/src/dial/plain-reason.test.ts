import assert from 'node:assert/strict';
import { test } from 'node:test';
import { localFailures, readableReason } from './plain-reason.ts';

test('errors of grpc-js are shown without codes and notes', () => {
  const failed = 'No connection established. Last error: Error: ';
  const alert = (words: string, number: number) =>
    `${failed}803CE880017F0000:error:0A000415:SSL routines:ssl3_read_bytes:${words}:../deps/openssl/openssl/ssl/record/rec_layer_s3.c:1601:SSL alert number ${number}\n. Resolution note: `;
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
    [
      alert('sslv3 alert certificate expired', 45),
      'by its clock, our certificate has expired or is not valid yet',
    ],
    [alert('ssl/tls alert bad certificate', 42), 'it refuses our certificate, or we showed none'],
    [alert('tlsv1 alert unknown ca', 48), 'it does not trust the CA of our certificate'],
    [
      alert('tlsv13 alert certificate required', 116),
      'it asks for our certificate, and we showed none',
    ],
    [alert('tlsv1 alert internal error', 80), 'TLS failed: tlsv1 alert internal error'],
    ['bye', 'bye'],
  ] as const) {
    assert.equal(readableReason(reason), expected);
  }
});
