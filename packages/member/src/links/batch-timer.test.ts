import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { SealedRecord } from '@herald/core';
import { BatchTimer } from './batch-timer.ts';

/** Issues ten records, `stepMs` apart, and returns the sizes of their batches. These batches have no size limit. */
async function batchesAt(stepMs: number): Promise<number[]> {
  const open = new Set<SealedRecord>();
  const sizes: number[] = [];
  const timer = new BatchTimer(
    {
      issued: (sealed) => open.add(sealed),
      isOpen: (sealed) => open.has(sealed),
      close: () => {
        sizes.push(open.size);
        open.clear();
      },
    },
    () => undefined,
  );
  for (let n = 0; n < 10; n++) timer.issued({} as SealedRecord, n * stepMs);
  while (open.size > 0) await new Promise(setImmediate);
  return sizes;
}

it('a batch of consecutive records is closed after 400 ms', async () => {
  assert.deepEqual(await batchesAt(1), [10]);
  assert.deepEqual(await batchesAt(100), [4, 4, 2]);
});
