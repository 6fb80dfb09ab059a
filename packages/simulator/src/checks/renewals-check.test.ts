import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Stage } from '../stage.ts';

function formed(): Stage {
  const stage = new Stage({ nodes: 5, seed: 1 });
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
