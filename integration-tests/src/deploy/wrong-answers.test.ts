import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findWrongAnswers, type Answer, type ElectorLogs } from './wrong-answers.ts';

const logs: ElectorLogs = {
  leaderships: [
    { electorId: 'a', epoch: 4n, startMs: 100, endMs: 1_000 },
    { electorId: 'b', epoch: 9n, startMs: 1_300, endMs: undefined },
  ],
  vouchings: [{ epoch: 9n, atMs: 1_150 }],
  ttlMs: 3_000,
};

function told(leaderId: string, epoch: number, atMs: number, caller = 'c'): Answer {
  return { kind: 'answer', caller, leaderId, epoch: String(epoch), atMs };
}

test('an answer may be as old as the lease, or name a slow successor that was vouched for', () => {
  const answers = [told('a', 4, 100), told('b', 9, 1_200), told('a', 4, 4_000, 'other')];
  assert.deepEqual(findWrongAnswers(answers, logs), []);
});

test('an answer is wrong if it is invented, too old, too early, or a step back', () => {
  const premature = { ...logs, vouchings: [{ epoch: 9n, atMs: 900 }] };
  const cases: readonly [readonly Answer[], ElectorLogs, RegExp][] = [
    [[told('b', 4, 500)], logs, /b leads in epoch 4, which it never did$/],
    [[told('a', 5, 500)], logs, /which it never did$/],
    [[told('a', 4, 4_001)], logs, /3001\.0 ms after its end$/],
    [[told('b', 9, 1_100)], logs, /200\.0 ms before its start, although no other elector/],
    [[told('a', 4, 50)], { ...logs, vouchings: [{ epoch: 9n, atMs: 0 }] }, /no other elector/],
    [[told('b', 9, 950)], premature, /before the end of epoch 4$/],
    [[told('b', 9, 1_400), told('a', 4, 1_500)], logs, /epoch 4, after epoch 9$/],
  ];
  for (const [answers, given, expected] of cases) {
    const wrong = findWrongAnswers(answers, given);
    assert.equal(wrong.length, 1, String(expected));
    assert.match(wrong[0] ?? '', expected);
  }
});
