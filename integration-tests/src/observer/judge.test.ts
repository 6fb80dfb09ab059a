import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  findsNothingElse,
  findWrongVerdicts,
  vacancies,
  type Answer,
  type Truth,
} from './judge.ts';

const [well, noted] = [
  '3 members: 3 live\n\nAll is well.\n',
  'Note: a job has failed\n\n1 note.\n',
];

function answer(stdout: string, askedMs: number, tookMs = 500): Answer {
  return { askedMs, answeredMs: askedMs + tookMs, exit: 0, stdout, stderr: '' };
}

const truth: Truth = {
  troubles: [{ what: 'nobody has led', startMs: 1_000, endMs: 20_000 }],
  calms: [{ startMs: 30_000, endMs: 90_000 }],
};

function judge(...answers: readonly Answer[]): string[] {
  return findWrongVerdicts(answers, truth).map(({ text }) => text.split(':', 1).join());
}

describe('the judge of herald status', () => {
  it('rejects "All is well." after 10 s of trouble', () => {
    assert.deepEqual(judge(answer(well, 11_000)), [
      '"All is well.", although nobody has led for 10.0 s',
    ]);
  });

  it('accepts it if the answer may describe a moment before that, or after the trouble', () => {
    assert.deepEqual(judge(answer(well, 10_999, 5_000), answer(well, 19_900)), []);
  });

  it('rejects any other answer once everything is back and the waits have passed', () => {
    const failed = { ...answer('', 71_000), exit: 3 };
    assert.deepEqual(judge(answer(noted, 70_000), failed), [
      'no "All is well.", although everything has been back for 40.0 s',
      'no "All is well.", although everything has been back for 41.0 s',
    ]);
  });

  it('accepts another answer during the waits, or if the next fault may have begun', () => {
    assert.deepEqual(judge(answer(noted, 69_999), answer(noted, 89_900)), []);
  });

  it('accepts right verdicts, and takes only the last line for one', () => {
    assert.deepEqual(judge(answer(`${well}${noted}`, 15_000), answer(well, 80_000)), []);
  });

  it('finds the vacancies before, between and after leaderships that may overlap', () => {
    const spansOf = (...led: (readonly [number, number])[]): string[] => {
      const periods = led.map(([startMs, endMs]) => ({ startMs, endMs }));
      return vacancies(periods, 10).map(({ startMs, endMs }) => `${startMs}-${endMs}`);
    };
    assert.deepEqual(spansOf([60, 70], [20, 50], [30, 40]), ['10-20', '50-60', '70-Infinity']);
    assert.deepEqual(spansOf([0, 5], [8, Infinity]), []);
  });
});

it('only the notes on flapping pass for "All is well.", and only after three unplanned changes', () => {
  const flapping = 'Note: a in b: the leader has failed over at least three times\n';
  const passes = (notes: string, changes: number): boolean => {
    const stdout = `${notes}\nNo problem was found, but 2 notes need attention.\n`;
    return findsNothingElse({ askedMs: 0, answeredMs: 0, exit: 0, stderr: '', stdout }, changes);
  };
  assert.equal(passes(flapping + flapping, 3), true);
  assert.equal(passes(flapping + flapping, 2), false);
  assert.equal(passes(`${flapping}Note: the last run of c failed\n`, 3), false);
});
