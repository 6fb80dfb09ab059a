import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CertificateAuthority } from '@herald/certs';
import { parseNodeId } from '@herald/core';
import { describeOtherJob, originOf, type CrontabLine } from './once-origin.ts';

const line: CrontabLine = { id: 'a', command: ['backup', 'orders'], env: {}, ca: undefined };
const run = { dueMs: 0, begunMs: 0, attempt: 1, by: parseNodeId('a'), epoch: 7n };

function skip(ran: Partial<CrontabLine>, skipped: Partial<CrontabLine>): string {
  const origin = originOf({ ...line, ...ran });
  const other = describeOtherJob(originOf({ ...line, ...skipped }), { ...run, origin });
  return other === undefined ? 'silent' : other.isCertain ? 'fails' : 'reports';
}

test('P11: another line of the same machine is another job, and a new release elsewhere is not', () => {
  const command = ['backup', 'customers'];
  assert.equal(skip({}, { command }), 'fails');
  assert.equal(skip({}, { env: { DB: 'customers' } }), 'reports');
  assert.equal(skip({}, { command, id: 'b' }), 'silent');
  assert.equal(skip({}, { env: { HERALD_KEYS: 'renewed', SHLVL: '2' } }), 'silent');
  assert.equal(describeOtherJob(originOf(line), run), undefined, 'a run of 0.12.0 or an elector');
});

test('P11: keys of another CA are another job, unless the CA is renewed or being replaced', async () => {
  const [ours, theirs] = [await CertificateAuthority.create(), await CertificateAuthority.create()];
  const ran = { ca: ours.ca };
  assert.equal(skip(ran, { id: 'b', ca: theirs.ca }), 'fails');
  for (const ca of [(await ours.renewed({})).ca, `${theirs.ca}\n${ours.ca}`, undefined])
    assert.equal(skip(ran, { id: 'b', ca }), 'silent');
});
