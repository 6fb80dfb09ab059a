import assert from 'node:assert/strict';
import { it } from 'node:test';
import { stopTogether } from './test-support/stop-together.ts';

it('P14.8: 450 of 500 nodes that stop at once are listed as left', () => {
  assert.deepEqual(stopTogether({ nodes: 500, seed: 1 }, 450, 0), ['450 left, 1 unreachable']);
});
