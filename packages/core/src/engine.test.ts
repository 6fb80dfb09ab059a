/**
 * For any inputs, the engine never throws, goes back to an older record, exceeds a bound, writes to
 * a closed link or requests wakes in an endless loop.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { fc } from '@herald/testbed/properties';

import { arbitraryRun, CheckedShell, shellAfter } from './test-support/checked-shell.ts';
import { contact, member, membersFrame } from './test-support/fixtures.ts';

const wakesPerSecondMax = 50;

describe('the engine, with arbitrary inputs', () => {
  it('P2: never throws, never goes back to an older version and never exceeds a bound', async () => {
    await fc.assert(
      fc.property(arbitraryRun, (run) => {
        shellAfter(run);
      }),
      { numRuns: 50 },
    );
  });

  for (const answer of ['nobody answers', 'all refuse'] as const) {
    it(`P6: an idle engine does not busy-loop (outcome of its dials: ${answer})`, async () => {
      await fc.assert(
        fc.property(arbitraryRun, (run) => {
          const shell = shellAfter(run);
          const refuseDials = (): void => {
            for (const link of answer === 'all refuse' ? shell.dials : []) {
              shell.input({ kind: 'link-closed', link, reason: 'refused', cause: 'refused' });
            }
          };
          shell.run(1000, refuseDials); // lets pending lazy pushes and other timers run out
          for (let second = 0; second < 30; second++) {
            const wakes = shell.run(1000, refuseDials);
            assert.ok(wakes <= wakesPerSecondMax, `${wakes} wakes in second ${second}`);
          }
        }),
        { numRuns: 12 },
      );
    });
  }
});

// The random inputs above do not reliably deliver an older state after a newer one, so this case is explicit.
describe('the engine, with member states that arrive out of order', () => {
  for (const status of ['up', 'left'] as const) {
    it(`P2.5: an older state does not overwrite a newer one with status ${status}`, () => {
      const shell = new CheckedShell({ role: 'node', seeds: [], tuning: {}, seed: 1 });
      shell.take({ kind: 'greeted', by: contact('peer') });
      const link = shell.engine.links()[0]?.id ?? assert.fail('the peer has a link');
      const other = contact('other');
      for (const state of [member(other), member(other, { version: 2, status }), member(other)]) {
        shell.input({ kind: 'frame', link, frame: membersFrame(state) });
      }
      assert.equal(shell.engine.member(other.nodeId)?.state.version, 2);
    });
  }
});
