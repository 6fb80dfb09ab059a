import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eligibilityOf, type Circumstances } from './eligibility.ts';

const failure = { code: 'ETCD_UNREACHABLE', text: 'failure' } as const;
/** In the order in which an operator is told of them. */
const causes: readonly (readonly [
  Partial<Circumstances>,
  mayCampaign: boolean,
  problem?: string,
])[] = [
  [{ lineageLost: 'lost' }, false, 'HISTORY_LOST lost'],
  [{ notAdmitted: 'refused' }, false, 'CLUSTER_REFUSES refused'],
  [{ failure }, true, 'ETCD_UNREACHABLE failure'],
  [{ byEtcd: 'no deletion' }, true, 'ETCD_REFUSED no deletion'],
  [{ yielding: 'yields' }, false, 'CLUSTER_REFUSES yields'],
  [{ isPaused: true }, false],
  [{ stranger: 'stranger' }, true],
];

test('P1.13, P2.4: an elector campaigns unless a cause forbids it', () => {
  for (const [cause, expected] of causes) {
    const { mayCampaign } = eligibilityOf({ isPaused: false, ...cause });
    assert.equal(mayCampaign, expected, JSON.stringify(cause));
  }
});

test('of several causes, the problem is the one to remove first', () => {
  for (const [index, [, , expected]] of causes.entries()) {
    const facts = causes
      .slice(index)
      .reduce((all, [each]) => ({ ...all, ...each }), { isPaused: false });
    const { problem } = eligibilityOf(facts);
    assert.equal(problem && `${problem.code} ${problem.text}`, expected);
  }
});
