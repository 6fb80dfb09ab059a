/** P6.11: which members link by an address that the dialler has only learnt. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memberState } from '../model/member-state.ts';
import { Bench, contact, hello, member, membersFrame, sent } from '../test-support/fixtures.ts';

function welcomes(bench: Bench, installation: number | undefined): boolean {
  const link = bench.engine.newLinkId();
  bench.input({ kind: 'link-accepted', link });
  const frame = { ...hello(contact('dialler')), probe: true, installation };
  return sent(bench.frame(link, frame), 'welcome').length > 0;
}

const answersOf = (bench: Bench) => [7, 8, undefined].map((each) => welcomes(bench, each));

test('P6.11: an elector accepts a learnt dial only from its installation, and any dial to a given address', () => {
  const bench = new Bench({ self: contact('self', { role: 'elector' }) });
  assert.deepEqual(answersOf(bench), [false, false, true]);
  bench.input({ kind: 'installed', installation: 0 });
  assert.deepEqual(answersOf(bench), [true, true, true]);
  bench.input({ kind: 'installed', installation: 7 });
  assert.deepEqual(answersOf(bench), [true, false, true]);
});

test('P6.11: a node belongs to the installation of its electors, also after the last has left', () => {
  const bench = new Bench();
  assert.deepEqual(answersOf(bench), [true, true, true]);
  const link = bench.neighbour(contact('peer'));
  for (const status of ['up', 'left'] as const) {
    const elector = member(contact('elector', { role: 'elector' }), { status });
    const state = memberState({ ...elector.state, installation: 7 });
    bench.frame(link, membersFrame({ ...elector, state }));
    assert.deepEqual(answersOf(bench), [true, false, true]);
  }
});

test('P6.11: a dialler names its installation, except at an address that it was given', () => {
  const named = (['elector', undefined] as const).map((role) => {
    const bench = new Bench({ self: contact('self', { role: 'elector' }) });
    bench.input({ kind: 'installed', installation: 7 });
    bench.input({ kind: 'introduce', addresses: [contact('other').address], role });
    const { link } = bench.nextDial(1_000);
    return sent(bench.input({ kind: 'link-dialed', link }), 'hello')[0]?.installation;
  });
  assert.deepEqual(named, [7, undefined]);
});
