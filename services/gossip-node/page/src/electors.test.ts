import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { ElectionFacts, ElectorFacts, MemberSummary } from './contract.ts';
import { outageOf, rolesOf } from './electors.ts';

const led: ElectionFacts = {
  election: 'payments',
  status: 'current',
  sinceMs: 0,
  ageMs: 0,
  validForMs: 1,
  version: { lineage: 0, epoch: '17', sequence: '17', renewal: 0 },
  leader: { id: 'a', address: 'a:1' },
};
const expired: ElectionFacts = { ...led, status: 'expired' };

type State = ElectorFacts['elections'][number]['state'];

function answer(id: string, state: State, trouble = '', election = 'payments'): ElectorFacts {
  return { id, elections: [{ election, state, trouble }] };
}

function elector(id: string, standing: MemberSummary['standing']): MemberSummary {
  return { id, standing, role: 'elector', address: `${id}:1`, linked: false };
}

describe('P9.8: an outage', () => {
  it('is not shown while every election has a leader', () => {
    assert.equal(outageOf([led], [answer('b', 'joining', 'no etcd')], []), undefined);
  });

  it('names the elections without a leader, and each of their causes once', () => {
    const electors = [
      answer('a', 'joining', 'no etcd'),
      answer('b', 'waiting', 'no etcd'),
      answer('c', 'paused'),
      answer('d', 'joining', 'unhealthy', 'mail'),
    ];
    const members = [elector('a', 'up'), elector('e', 'unreachable')];
    assert.deepEqual(outageOf([expired, { ...led, election: 'mail' }], electors, members), {
      headline: 'Nobody leads payments',
      causes: ['a, b: no etcd', 'c: paused by an operator', 'e: unreachable'],
    });
  });

  it('is shown if the node knows no election', () => {
    assert.deepEqual(outageOf([], [], [elector('a', 'left')]), {
      headline: 'This node knows no leader',
      causes: ['This node knows no running elector.'],
    });
  });
});

it('an elector is marked as a standby only if it can take over in this election', () => {
  const electors = [
    answer('b', 'waiting'),
    answer('c', 'paused'),
    answer('d', 'waiting', '', 'mail'),
    answer('e', 'waiting', 'no etcd'),
  ];
  const others = { b: 'standby', c: 'paused' };
  assert.deepEqual(Object.fromEntries(rolesOf(led, electors)), { a: 'leader', ...others });
  assert.deepEqual(Object.fromEntries(rolesOf(expired, electors)), others);
});
