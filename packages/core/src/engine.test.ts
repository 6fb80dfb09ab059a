/**
 * The engine under any inputs: it never throws, never takes back what it holds, never breaks a
 * bound, never writes to a link that is gone, and never asks for wakes without end.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { fc } from '@herald/testbed/properties';

import { arbitraryRun, shellAfter } from './test-support/checked-shell.ts';

const wakesPerSecondMax = 50;

describe('engine, whatever happens to it', () => {
  it('P2: never throws, never goes back, never breaks a bound', () => {
    fc.assert(
      fc.property(arbitraryRun, (run) => {
        shellAfter(run);
      }),
      { numRuns: 50 },
    );
  });

  for (const brokenRule of ['accept-older', 'revive-left'] as const) {
    it(`is caught when a rule is broken (${brokenRule})`, () => {
      const { failed } = fc.check(
        fc.property(arbitraryRun, (run) => {
          shellAfter(run, brokenRule);
        }),
        // That it fails is all we ask: to find the smallest run that does takes a minute of arithmetic.
        { numRuns: 1000, endOnFailure: true },
      );
      assert.ok(failed, 'the checks of the shell notice it');
    });
  }

  for (const answer of ['nobody answers', 'all refuse'] as const) {
    it(`P6: is quiet when nothing happens, and of all that it dials ${answer}`, () => {
      fc.assert(
        fc.property(arbitraryRun, (run) => {
          const shell = shellAfter(run);
          const refuseDials = (): void => {
            for (const link of answer === 'all refuse' ? shell.dials : []) {
              shell.input({ kind: 'link-closed', link, reason: 'refused', cause: 'refused' });
            }
          };
          shell.run(1000, refuseDials); // lazy pushes and the like run out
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
