/** How late a member handles its inputs, and when it counts as busy. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { Lateness } from './lateness.ts';

describe('lateness', () => {
  it('the worst timer delay is reported until it leaves the time window', () => {
    const lateness = new Lateness(0);
    lateness.inputHandled(100, 0);
    assert.equal(lateness.inputArrived(true, 110), 10);
    lateness.inputHandled(200, 110);
    assert.equal(lateness.inputArrived(true, 500), 300);
    lateness.inputHandled(600, 500);
    assert.equal(lateness.inputArrived(true, 601), 1);
    assert.equal(lateness.ms(601), 300);
    assert.ok(lateness.isBusy(601));
    assert.equal(lateness.ms(5000), 0, 'a while ago');
    assert.ok(!lateness.isBusy(5000));
  });

  it('a frame counts as late only if it arrives while the timer is overdue', () => {
    const lateness = new Lateness(0);
    lateness.inputHandled(100, 0);
    assert.equal(lateness.inputArrived(false, 50), 0);
    lateness.inputHandled(100, 50);
    assert.equal(lateness.inputArrived(false, 400), 300);
    assert.equal(lateness.inputArrived(true, 400), 300);
    lateness.inputHandled(Infinity, 400);
    assert.equal(lateness.inputArrived(false, 10_000), 0);
  });
});
