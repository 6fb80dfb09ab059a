import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from './eventually.ts';

test('a timeout reports the errors that the probe has tolerated', async () => {
  const refused = new Error('fetch failed', { cause: new Error('connection refused') });
  await assert.rejects(
    eventually('an answer', (note) => [refused, 'busy', refused].map(note)[0], { timeoutMs: 0 }),
    {
      message: [
        'timed out after 0 ms waiting for an answer',
        '  2 x Error: fetch failed (connection refused)',
        '  1 x busy',
      ].join('\n'),
    },
  );
});
