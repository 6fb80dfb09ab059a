import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { judge, judgeCrontabs, toSpans, type Span } from './checks.ts';
import type { Entry } from './programs/journal.ts';

/** Copy `a` serves a call beside its loop, and hands over to `b`. */
const goodDay = {
  first: { kind: 'leadership', id: '1', by: 'a', startMs: 0, endMs: 110 },
  call: { kind: 'call', id: 'order', by: 'client', startMs: 10, endMs: 10_010 },
  loop: { kind: 'work', id: 'loop/1', by: 'a', epoch: '1', startMs: 5, endMs: 150 },
  served: { kind: 'work', id: 'order', by: 'a', epoch: '1', startMs: 20, endMs: 50 },
  second: { kind: 'leadership', id: '2', by: 'b', startMs: 160, endMs: 310 },
  next: { kind: 'work', id: 'loop/2', by: 'b', epoch: '2', startMs: 160, endMs: 320 },
} satisfies Record<string, Span>;
const requests = [
  { copy: 'a', startMs: 100, endMs: 200 },
  { copy: 'b', startMs: 300, endMs: 400 },
];

type Changes = Partial<Record<keyof typeof goodDay, Partial<Span>>>;

function brokenChecks(changes: Changes): string[] {
  const entries = Object.entries(goodDay).flatMap(([name, span]): Entry[] => {
    const { startMs, endMs, reason, ...activity }: Span = {
      ...span,
      ...changes[name as keyof Changes],
    };
    const start = { ...activity, msg: 'began', atMs: startMs } as const;
    return endMs === undefined
      ? [start]
      : [start, { ...activity, msg: 'ended', atMs: endMs, reason }];
  });
  // The records of different processes arrive in any order.
  const verdicts = judge(toSpans(entries.toReversed()), requests);
  return verdicts.filter(({ violations }) => violations.length > 0).map(({ check }) => check);
}

const badDays: Record<string, Record<string, Changes>> = {
  'no POST fails': {
    'an error': { call: { reason: 'REJECTED' } },
    'an answer without work': { served: { id: 'another' } },
  },
  'no POST runs twice': {
    'a second run at the successor': { next: { id: 'order' } },
    'a second run at the same leader': { loop: { id: 'order' } },
  },
  'no POST outlasts its limit of 10 s': {
    'a late answer': { call: { endMs: 10_011 } },
    'a call that hangs': { call: { endMs: undefined } },
  },
  'no work is cut': {
    'work that outlives its leadership': { loop: { reason: 'its leadership ended first' } },
    'work that ends with its process': { loop: { endMs: undefined } },
  },
  'no work overlaps': {
    'a successor that begins early': { next: { startMs: 149 } },
    'two leaderships of one copy': { next: { by: 'a', startMs: 149 } },
    'two copies with one epoch': { next: { epoch: '1', startMs: 149 } },
  },
  'no leadership ends unasked': {
    'an end before the request': { first: { endMs: 99 } },
    'an end after the request': { first: { endMs: 201 } },
    'an end while another copy is asked': { second: { endMs: 170 } },
    'a crash': { second: { endMs: undefined } },
  },
};

describe('the checks of a day', () => {
  it('all hold for a planned change', () => {
    assert.deepEqual(brokenChecks({}), []);
  });

  for (const [check, days] of Object.entries(badDays)) {
    for (const [title, changes] of Object.entries(days)) {
      it(`"${check}" reports ${title}`, () => {
        assert.deepEqual(brokenChecks(changes), [check]);
      });
    }
  }
});

describe('the crontabs of a day', () => {
  const line = (id: string, more?: Partial<Span>): Span => ({
    kind: 'cron line',
    id,
    by: 'a',
    startMs: 0,
    endMs: 1,
    ...more,
  });
  const run = (id: string): Span => line(id, { kind: 'run' });
  const broken = (...spans: Span[]): string[] =>
    judgeCrontabs(spans).flatMap(({ check, violations }) => (violations.length > 0 ? check : []));

  it('pass if each due time from the first run on has one run', () => {
    assert.deepEqual(broken(line('1'), line('2'), line('2'), run('2'), line('3'), run('3')), []);
  });

  it('fail if a line fails, or a due time has two runs or none', () => {
    const failed = line('1', { reason: 'exit code 1' });
    assert.deepEqual(broken(failed, run('1')), ['no cron line fails or sends mail']);
    assert.deepEqual(broken(line('1'), run('1'), run('1')), ['no due time runs twice']);
    assert.deepEqual(broken(line('1')), ['no due time is missed']);
    assert.deepEqual(broken(run('1'), line('2'), run('3')), ['no due time is missed']);
  });
});
