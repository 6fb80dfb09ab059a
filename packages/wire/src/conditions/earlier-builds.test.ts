import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { conditionsOf, isIdTaken, isStarting } from './earlier-builds.ts';

function variantOf(text: string, variant?: string): string | undefined {
  const lost = { code: 'HISTORY_LOST', severity: 'problem', remedy: '', forMs: 0 } as const;
  const conditions = [{ ...lost, elections: [], text, variant }];
  return conditionsOf({ electorId: parseNodeId('b'), elections: [], conditions })[0]?.variant;
}

test('a value counts whatever its text says', () => {
  assert.equal(variantOf('other words', 'state-folder'), 'state-folder');
  assert.ok(isStarting({ idleBecause: 'other words', isStarting: true }));
  assert.ok(isIdTaken({ detail: 'other words', isIdTaken: true }));
});

test('the words of earlier builds count without a value', () => {
  assert.equal(variantOf('lost, according to the state folder of b'), 'state-folder');
  assert.equal(variantOf('lost, according to the state folder of b2'), undefined);
  assert.ok(isStarting({ idleBecause: 'its command has not passed its --check yet' }));
  assert.ok(!isStarting({ idleBecause: 'the program has left its leadership() loop' }));
  assert.ok(isIdTaken({ detail: 'node id "a" is taken by a:7400' }));
  assert.ok(!isIdTaken({ detail: 'the certificate names another id' }));
});
