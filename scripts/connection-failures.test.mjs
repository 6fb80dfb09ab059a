/**
 * What each part of Herald makes of the same failed connection. `connection-failures.json` has errors of grpc-js and
 * OpenSSL, recorded from real sockets unless a row is marked as made up.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { it } from 'node:test';
import { readableReason, tlsFailureOf } from '@herald/wire';
import { explain } from '../packages/cli/src/doctor/etcd.ts';
import { fromServiceError } from '../packages/client/src/grpc/grpc-errors.ts';
import { silentLogger } from '../packages/member/src/base/options.ts';
import { Acceptance } from '../packages/member/src/links/acceptance.ts';
import { closeCauseOf } from '../packages/member/src/links/dialer.ts';
import { JoinLog } from '../packages/member/src/links/join-log.ts';
import { reasonOf } from '../services/elector/src/etcd/etcd-errors.ts';

/** The warning of a member whose seed fails in this way, and whether that keeps an elector out of elections. */
function joining(text, isTls) {
  let warning;
  const logger = { ...silentLogger, warn: ({ cause }) => (warning = cause) };
  const acceptance = new Acceptance();
  const log = new JoinLog(logger, ['a:1'], { links: () => [] }, acceptance);
  const tls = isTls ? tlsFailureOf(text) : undefined;
  const cause = tls?.isAnswered ? 'ended' : closeCauseOf(text);
  log.dialled(1, 'a:1');
  log.failed(1, tls?.explanation ?? text, cause, tls?.code);
  return `${cause}${acceptance.refusal === undefined ? '' : ', stays out'}: ${warning}`;
}

function reportsOf(text, isTls) {
  const [error, url] = [new Error(text), `${isTls ? 'https' : 'http'}://127.0.0.1:1`];
  const { found, remedy } = explain(url, error);
  return {
    reason: readableReason(text),
    client: fromServiceError(error).message,
    member: joining(text, isTls),
    elector: reasonOf(error, url),
    doctor: `${found}; ${remedy}`,
  };
}

const rows = JSON.parse(readFileSync(new URL('connection-failures.json', import.meta.url), 'utf8'));

for (const { error, isTls, meets, ...reports } of rows) {
  it(`a ${isTls ? 'TLS' : 'plain'} connection that meets ${meets} is reported as recorded`, () => {
    assert.deepEqual(reportsOf(error, isTls), reports);
  });
}
