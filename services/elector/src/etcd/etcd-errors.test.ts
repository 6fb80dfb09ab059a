/** Tests the classification of error messages from several etcd releases and from `etcd grpc-proxy`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromEtcd, isConnectionFailure, isUnsent } from './etcd-errors.ts';

/** Error messages as the etcd3 library reports them, grouped by the expected error code. */
const texts = {
  ETCD_UNREACHABLE: [
    '14 UNAVAILABLE: etcdserver: rpc not supported for learner', // 3.4, 3.5
    '9 FAILED_PRECONDITION: etcdserver: rpc not supported for learner', // 3.6
    '2 UNKNOWN: etcdserver: rpc not supported for learner', // behind a grpc-proxy
    '9 FAILED_PRECONDITION: etcdserver: not capable',
    '15 DATA_LOSS: etcdserver: corrupt cluster',
    '2 UNKNOWN: etcdserver: too many requests',
    '16 UNAUTHENTICATED: etcdserver: invalid auth token',
    '12 UNIMPLEMENTED: Received HTTP status code 404',
    '9 FAILED_PRECONDITION: etcdserver: a reason of the future',
  ],
  ETCD_TIMEOUT: ['4 DEADLINE_EXCEEDED: Deadline exceeded after 0.6s'],
  ETCD_REFUSED: [
    '7 PERMISSION_DENIED: etcdserver: permission denied',
    '2 UNKNOWN: etcdserver: permission denied',
    '3 INVALID_ARGUMENT: etcdserver: authentication failed, invalid user ID or password',
    '2 UNKNOWN: auth: authentication failed, password was given for no password user',
    '8 RESOURCE_EXHAUSTED: etcdserver: mvcc: database space exceeded',
    '3 INVALID_ARGUMENT: etcdserver: a mistake of the future',
  ],
  LEASE_LOST: [
    '5 NOT_FOUND: etcdserver: requested lease not found',
    '2 UNKNOWN: etcdserver: requested lease not found',
  ],
} as const;

test('an error specific to one etcd member causes a switch of endpoint, but a cluster-wide error does not', () => {
  for (const [code, messages] of Object.entries(texts)) {
    for (const message of messages) {
      const error = fromEtcd(new Error(message), 'reading', 'http://etcd:2379');
      assert.equal(error.code, code, message);
      const isNextTried = code === 'ETCD_UNREACHABLE' || code === 'ETCD_TIMEOUT';
      assert.equal(isConnectionFailure(error), isNextTried, message);
    }
  }
});

test('a call whose channel closes before connecting is reported as never sent', () => {
  const closed = new Error('14 UNAVAILABLE: Channel closed before call started');
  const error = fromEtcd(closed, 'reading', 'http://etcd:2379');
  assert.equal(
    error.message,
    'etcd at http://etcd:2379: reading: no answer to the attempt to connect',
  );
  assert.ok(isUnsent(error));
  assert.ok(!isUnsent(fromEtcd(new Error('14 UNAVAILABLE: Connection dropped'), 'reading', '')));
});

const tlsAlert = (alert: string): string =>
  `14 UNAVAILABLE: No connection established. Last error: 809CA5C8F27F0000:error:0A00045C:SSL routines:ssl3_read_bytes:${alert}:rec_layer_s3.c:1601:SSL alert number 116`;

test("a certificate error mentions etcd's peer port only if the endpoint uses port 2380", () => {
  const at = (port: number, text: string): string =>
    fromEtcd(new Error(text), 'reading', `https://etcd:${port}`).message;
  for (const alert of ['certificate required', 'bad certificate', 'unknown ca']) {
    const text = tlsAlert(`tlsv13 alert ${alert}`);
    assert.match(at(2380, text), /our certificate.*2380 is usually for peers/);
    assert.doesNotMatch(at(2379, text) + at(12380, text), /peers/);
  }
  assert.match(at(2380, 'No connection established. Last error: Failed to connect'), /peers/);
  assert.doesNotMatch(at(2380, '14 UNAVAILABLE: etcdserver: no leader'), /peers/);
});

test("the error for an untrusted etcd certificate suggests using an elector's keys", () => {
  const error = new Error('unable to verify the first certificate');
  assert.match(fromEtcd(error, 'reading', 'https://etcd:2379').message, /keys of an elector/);
});

test('errors from kine explain that the server is not a real etcd', () => {
  for (const [text, expected] of [
    ['3 INVALID_ARGUMENT: etcdserver: unsupported operations in txn request', 'ETCD_REFUSED'],
    ['12 UNIMPLEMENTED: sortTarget is not implemented by kine', 'ETCD_UNREACHABLE'],
  ]) {
    const { code, message } = fromEtcd(new Error(text), 'reading', 'http://etcd:2379');
    assert.equal(code, expected);
    assert.match(message, /not etcd .* kine .*: give Herald a real etcd$/);
  }
});

test('errors from a server that is not etcd explain that the port is wrong', () => {
  for (const text of [
    '14 UNAVAILABLE: No connection established. Last error: Protocol error (2026-01-02T03:04:05.678Z)',
    tlsAlert('tlsv1 alert no application protocol'),
    '12 UNIMPLEMENTED: The server does not implement the method /etcdserverpb.KV/Range',
  ]) {
    const { code, message } = fromEtcd(new Error(text), 'reading', 'http://etcd:7480');
    assert.equal(code, 'ETCD_UNREACHABLE');
    assert.match(message, /reading: that is not the client port of etcd/);
  }
});
