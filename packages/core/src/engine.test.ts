/**
 * For any inputs, the engine never throws, goes back to an older record, exceeds a bound, writes to
 * a closed link or requests wakes in an endless loop.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { fc } from '@herald/testbed/properties';

import { arbitraryRun, shellAfter } from './test-support/checked-shell.ts';

const wakesPerSecondMax = 50;

describe('the engine, with arbitrary inputs', () => {
  it('P2: never throws, never goes back to an older version and never exceeds a bound', () => {
    fc.assert(
      fc.property(arbitraryRun, (run) => {
        shellAfter(run);
      }),
      { numRuns: 50 },
    );
  });

  for (const brokenRule of ['accept-older', 'revive-left'] as const) {
    it(`fails the checks when a rule is broken (${brokenRule})`, () => {
      const { failed } = fc.check(
        fc.property(arbitraryRun, (run) => {
          shellAfter(run, brokenRule);
        }),
        // Any failure is enough, because shrinking it to the smallest run would take a minute.
        { numRuns: 1000, endOnFailure: true },
      );
      assert.ok(failed, 'the checks of the shell notice it');
    });
  }

  for (const answer of ['nobody answers', 'all refuse'] as const) {
    it(`P6: wakes rarely when nothing happens and, of the members that it dials, ${answer}`, () => {
      fc.assert(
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
