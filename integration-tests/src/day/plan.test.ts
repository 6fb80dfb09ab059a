import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeEvent, describeSetting, drawDay } from './plan.ts';

const days = Array.from({ length: 300 }, (_, seed) => drawDay(seed));

test('a seed always draws the same day', () => {
  assert.deepEqual(drawDay(7), days[7]);
});

test('the days have every setting and every event', () => {
  assert.equal(new Set(days.map(({ setting }) => describeSetting(setting))).size, 32);
  assert.equal(new Set(days.flatMap(({ events }) => events.map(describeEvent))).size, 10);
});

test('a day replaces nodes and stops the balancer exactly if it has them', () => {
  for (const { setting, events } of days) {
    const kinds = events.map(({ kind }) => kind);
    assert.equal(kinds.includes('nodes replaced'), setting.hasNodes);
    assert.equal(kinds.includes('balancer away'), setting.seeds === 'balanced');
  }
});
