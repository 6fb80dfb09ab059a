import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ElectionName } from '@herald/core';
import { simulatedLeaseMs } from '../records.ts';
import { Stage } from '../stage.ts';
import { renewalsSkewMax } from './renewals-check.ts';

function formed(): Stage {
  const stage = new Stage({ nodes: 5, seed: 1, clockSkew: renewalsSkewMax });
  stage.form();
  return stage;
}

test('the check notices a record that expires although the links are up', () => {
  const stage = formed();
  stage.simulation.objectionTo = () => 'unknown-key';
  assert.throws(() => stage.wait(5000), { code: 'P3', message: /holds an expired record/ });
});

test('the check excuses members that are paused or cut off, and a leader that died', () => {
  const stage = formed();
  const { network } = stage.simulation;
  stage.simulation.pause(4, 5000);
  network.place([5], 1);
  network.cut(0, 1);
  stage.wait(8000);
  stage.simulation.kill(stage.etcd.leader ?? 0, 'machine');
  stage.wait(8000);
});

test('the check excuses a record that arrived late only until a lease after an overload', (t) => {
  const stage = formed();
  const { simulation } = stage;
  stage.wait(5000);
  const overloadEndsMs = stage.nowMs + 6000;
  simulation.host(5).share({ taskMs: 0, freeAtMs: overloadEndsMs });
  stage.wait(1000);
  simulation.objectionTo = () => 'unknown-key';
  for (const { engine } of simulation.alive()) {
    const held = engine.held.bind(engine);
    t.mock.method(engine, 'held', (election: ElectionName) => {
      const record = held(election);
      return record && { ...record, ageAtApplyMs: 0.7 * simulatedLeaseMs };
    });
  }
  stage.wait(overloadEndsMs + simulatedLeaseMs - 200 - stage.nowMs);
  assert.throws(() => stage.wait(1000), { code: 'P3', message: /holds an expired record/ });
});

test('members behind a partition do not excuse those that have a path', () => {
  const stage = formed();
  const { network } = stage.simulation;
  network.place([4, 5], 1);
  network.cut(0, 1);
  stage.wait(8000);
  stage.simulation.objectionTo = () => 'unknown-key';
  assert.throws(() => stage.wait(5000), { code: 'P3', message: /holds an expired record/ });
});
