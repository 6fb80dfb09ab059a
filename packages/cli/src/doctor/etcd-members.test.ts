import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkMembersNamed } from './etcd-members.ts';

const members = [
  { ID: '1', name: 'm1', clientURLs: ['http://10.0.0.1:2379'] },
  { ID: '2', name: 'm2', clientURLs: ['http://10.0.0.2:2379'] },
  { ID: '3', name: 'learner', clientURLs: ['http://10.0.0.3:2379'], isLearner: true },
  { ID: '4' },
];

/** @param answers The member that answers at each URL, if any. */
function check(answers: Readonly<Record<string, string | undefined>>): string[] {
  const views = Object.entries(answers).flatMap(([url, memberId]) =>
    memberId === undefined ? [] : [[url, { memberId, members }] as const],
  );
  const findings = checkMembersNamed(Object.keys(answers), new Map(views));
  return findings.map(({ found, state }) => `${state}: ${found}`);
}

const m2 = '--etcd leaves out member m2 (http://10.0.0.2:2379)';

test('a voting member that --etcd leaves out is named', () => {
  assert.deepEqual(check({ 'http://10.0.0.1:2379': '1' }), [`wrong: ${m2}`]);
  assert.deepEqual(check({ 'http://localhost:2379': '1' }), [`wrong: ${m2}`]);
});

test('the remedy excepts a load balancer, which may listen on loopback', () => {
  const url = 'http://127.0.0.1:2379';
  const [finding] = checkMembersNamed([url], new Map([[url, { memberId: '1', members }]]));
  assert.match(finding?.remedy ?? '', /does not apply to a load balancer$/);
});

test('a member counts as named if --etcd reaches it under another name, or if it is down', () => {
  assert.deepEqual(check({ 'http://one:2379': '1', 'http://two:2379': '2' }), []);
  assert.deepEqual(check({ 'http://10.0.0.1:2379': '1', 'http://10.0.0.2:2379': undefined }), []);
});

test('an address that may be a load balancer is not reported as wrong', () => {
  assert.deepEqual(check({ 'http://etcd:2379': '1' }), [
    `skipped: ${m2}, unless http://etcd:2379 is a load balancer`,
  ]);
});
