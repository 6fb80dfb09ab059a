import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Client } from './client.ts';

test('a custom implementation of Client compiles without the internal methods', () => {
  const isAccepted: Omit<Client, 'survey'> extends Client ? true : false = true;
  assert.ok(isAccepted);
});
