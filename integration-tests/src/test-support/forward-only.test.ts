/** The checker of P2 detects violations. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { AppliedRecord } from './programs/protocol.ts';
import { ForwardOnly } from './forward-only.ts';

function record(epoch: bigint, renewal: number, leaderId?: string): AppliedRecord {
  const version = { lineage: 0, epoch, sequence: epoch, renewal };
  return { election: 'payments', version, leaderId };
}

describe('ForwardOnly', () => {
  it('accepts versions that grow or stay, for each reader by itself', () => {
    const judge = new ForwardOnly();
    judge.note('node-1', record(3n, 0, 'a'));
    judge.note('node-1', record(3n, 1, 'a'));
    judge.note('node-1', record(3n, 1, 'a'));
    judge.note('node-2', record(3n, 0, 'a'));
    judge.note('node-1', record(9n, 0));
    assert.deepEqual(judge.broken, []);
  });

  it('finds a step back, even of a renewal', () => {
    const judge = new ForwardOnly();
    judge.note('client', record(3n, 1, 'a'));
    judge.note('client', record(3n, 0, 'a'));
    assert.match(judge.broken[0] ?? '', /client in payments was given 0\.3\.3\.0 after 0\.3\.3\.1/);
  });

  it('finds two claims of one version', () => {
    const judge = new ForwardOnly();
    judge.note('node-1', record(3n, 0, 'a'));
    judge.note('node-2', record(3n, 0, 'b'));
    assert.match(judge.broken[0] ?? '', /node-2 was told that b leads .* others a/);
  });
});
