import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeEvent, describeSetting, drawDay } from './plan.ts';

const days = Array.from({ length: 300 }, (_, seed) => drawDay(seed));

test('a seed always draws the same day', () => {
  assert.deepEqual(drawDay(7), days[7]);
});

test('the days have every setting and every event', () => {
  assert.equal(new Set(days.map(({ setting }) => describeSetting(setting))).size, 48);
  assert.equal(new Set(days.flatMap(({ events }) => events.map(describeEvent))).size, 10);
});

test('half of the days have a slow party, of every kind', () => {
  const slow = days.flatMap(({ setting }) => setting.slowParty ?? []);
  assert.ok(Math.abs(slow.length / days.length - 0.5) < 0.1, `${slow.length} days`);
  assert.equal(new Set(slow.map(({ kind, party }) => `${kind} ${party}`)).size, 6);
});

test('a pause lasts up to a third of the lease', () => {
  const slow = days.flatMap(({ setting }) => setting.slowParty ?? []);
  for (const party of ['callers', 'leader']) {
    const ms = Math.max(...slow.filter((each) => each.party === party).map((each) => each.ms));
    assert.ok(ms > 900 && ms <= 1_000, `${ms} ms`);
  }
});

test('a day replaces nodes and stops the balancer exactly if it has them', () => {
  for (const { setting, events } of days) {
    const kinds = events.map(({ kind }) => kind);
    assert.equal(kinds.includes('nodes replaced'), setting.hasNodes);
    assert.equal(kinds.includes('balancer away'), setting.seeds === 'balanced');
  }
});
