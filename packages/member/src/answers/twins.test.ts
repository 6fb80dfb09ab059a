import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress, parseNodeId, type Contact } from '@herald/core';
import { Twins } from './twins.ts';

const at = (host: string, generation: number): Contact => ({
  nodeId: parseNodeId('clone'),
  address: parseAddress(`${host}:7410`),
  generation,
  role: 'node',
});

test('a node id that alternates between two addresses is reported as a duplicate for a limited time', () => {
  const twins = new Twins();
  twins.replaced(at('a', 1), at('b', 2), 0);
  twins.replaced(at('b', 2), at('a', 3), 250);
  assert.equal(twins.of(at('a', 3), 300), 'b:7410');
  assert.equal(twins.of(at('a', 3), 20_000), undefined);
});

test('a member that moves or restarts at a new address is not reported as a duplicate', () => {
  const twins = new Twins();
  twins.replaced(at('a', 1), at('b', 2), 0);
  assert.equal(twins.of(at('b', 2), 1), undefined);
  twins.replaced(at('b', 2), at('a', 1_000), 1_000);
  twins.replaced(at('a', 1_000), at('b', 2_000), 2_000);
  assert.equal(twins.of(at('b', 2_000), 2_001), undefined);
});
