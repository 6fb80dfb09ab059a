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

test('P11.10: another line of the same machine is another job, and another command elsewhere may be', () => {
  const command = ['backup', 'customers'];
  assert.equal(skip({}, { command }), 'fails');
  for (const name of ['DB', 'SSH_HOST', 'MONITOR_URL', 'XDG_CONFIG_HOME'])
    assert.equal(skip({}, { env: { [name]: 'customers' } }), 'fails', name);
  assert.equal(skip({}, { command, id: 'b' }), 'reports');
  assert.equal(skip({}, { env: { DB: 'customers' }, id: 'b' }), 'silent');
});

test('P11.10: variables that a shell, systemd or a login sets anew do not count', () => {
  const names = `HERALD_KEYS SHLVL INVOCATION_ID JOURNAL_STREAM SYSTEMD_EXEC_PID MANAGERPID
    TRIGGER_TIMER_REALTIME_USEC XDG_SESSION_ID SSH_CONNECTION SSH_AUTH_SOCK KRB5CCNAME`;
  const env = Object.fromEntries(names.split(/\s+/).map((name) => [name, 'new']));
  assert.equal(skip({}, { env }), 'silent');
});

test('P11.10: a run whose origin has no digest of the command alone counts as the same job', () => {
  for (const origin of [undefined, 'aaaa bbbb cccc'])
    assert.equal(describeOtherJob(originOf(line), { ...run, origin }), undefined);
});

test('P11: keys of another CA are another job, unless the CA is renewed or being replaced', async () => {
  const [ours, theirs] = [await CertificateAuthority.create(), await CertificateAuthority.create()];
  const ran = { ca: ours.ca };
  assert.equal(skip(ran, { id: 'b', ca: theirs.ca }), 'fails');
  for (const ca of [(await ours.renewed({})).ca, `${theirs.ca}\n${ours.ca}`, undefined])
    assert.equal(skip(ran, { id: 'b', ca }), 'silent');
});
