import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectionFailureOf } from './connection-failure.ts';

test('the code of a failure comes from its cause, whatever the message around it says', () => {
  for (const [text, code] of [
    ['Name resolution failed for target dns:a:1', 'unknown-host'],
    ['connect ECONNREFUSED 127.0.0.1:1', 'refused'],
    ['connect EHOSTUNREACH 192.0.2.1:1', 'no-route'],
    ['connect EMFILE 127.0.0.1:1', 'local'],
    ['tlsv1 alert unknown ca', 'certificate-refused'],
    ['sslv3 alert certificate expired', 'ours-expired'],
    ['certificate has expired', 'expired'],
    ['unable to verify the first certificate', 'foreign-ca'],
    ['4 DEADLINE_EXCEEDED: Deadline exceeded', 'timeout'],
  ] as const) {
    const error = new Error('our certificate has expired', { cause: new Error(text) });
    assert.equal(connectionFailureOf(error), code, text);
  }
});
