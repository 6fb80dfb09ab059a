import assert from 'node:assert/strict';
import { test } from 'node:test';
import { events, type StalenessEvent } from './events.ts';
import { findBreaches, judge } from './judge.ts';
import type { Way } from '../ways.ts';
import { plotStaleness } from './plot.ts';

const leaderships = [
  { electorId: 'a', startMs: 0, endMs: 1_000 },
  { electorId: 'b', startMs: 3_000, endMs: undefined },
];
const say = (atMs: number, leaderId?: string) => ({ atMs, leaderId });
const { leaderKilled, stepDown } = events;

test('time counts as wrong for a former leader and as unknown for none, and only during the event', () => {
  const said = [say(0, 'a'), say(2_500), say(3_100, 'b')];
  assert.deepEqual(judge(said, leaderships, 500, 10_000), { wrongMs: 1_500, unknownMs: 600 });
});

test('a leader may be named as soon as etcd shows it, a moment before its elector knows', () => {
  const said = [say(0, 'a'), say(1_000), say(2_990, 'b')];
  assert.equal(judge(said, leaderships, 0, 5_000).wrongMs, 0);
});

test("only Herald's figures count as a breach when they exceed their limit", () => {
  const slow = (event: StalenessEvent, way: Way) => {
    return { event, way, wrongMs: 2_000, unknownMs: 0 };
  };
  const breach = slow(stepDown, 'herald-node');
  const verdicts = [slow(stepDown, 'plain-watch'), breach, slow(leaderKilled, 'herald-node')];
  assert.deepEqual(findBreaches(verdicts), [breach]);
});

test('the plot has a bar for each figure', () => {
  const verdict = { event: stepDown, way: 'herald-node', wrongMs: 40, unknownMs: 400 } as const;
  const plot = plotStaleness([verdict]);
  assert.match(
    plot,
    /the leader steps down<.*herald-node<.*class="wrong".*class="unknown".*0\.04 s/s,
  );
  assert.doesNotMatch(plot, /killed/, 'what was not measured is not shown');
});
