import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nearestName } from './nearest-name.ts';

const flags = ['--ttl', '--election', '--node-id'];

test('the nearest name is the one with the fewest edits', () => {
  assert.equal(nearestName('--tll', flags), '--ttl');
  assert.equal(nearestName('--elections', flags), '--election');
  assert.equal(nearestName('--nodeid', flags), '--node-id');
});

test('a name with transposed letters is preferred to one with a substituted letter', () => {
  assert.equal(nearestName('--jion', ['--json', '--join']), '--join');
  assert.equal(nearestName('--jion', ['--join', '--json']), '--join');
});

test('names that differ too much are not suggested', () => {
  assert.equal(nearestName('--frobnicate', flags), undefined);
  assert.equal(nearestName('', flags), undefined);
  assert.equal(nearestName('--ttl', []), undefined);
});
