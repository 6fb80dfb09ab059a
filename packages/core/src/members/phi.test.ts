/** How suspicious a silence is. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { fc } from '@herald/testbed/properties';

import { PhiDetector } from './phi.ts';
import { defaultTuning } from '../tuning.ts';

const { beatMs, phiThreshold } = defaultTuning;

/** As `phi.ts` has them. */
const windowSize = 16;
const deviationMsMin = 400;

/** A detector that heard something at each of these intervals. */
function after(intervalsMs: readonly number[]): { detector: PhiDetector; nowMs: number } {
  const detector = new PhiDetector(beatMs, 0);
  let nowMs = 0;
  for (const ms of intervalsMs) {
    nowMs += ms;
    detector.frameArrived(nowMs);
  }
  return { detector, nowMs };
}

describe('phi', () => {
  it('is low within a beat, and crosses the threshold before two of them', () => {
    const { detector, nowMs } = after(Array<number>(20).fill(beatMs));
    assert.ok(detector.reachesAtMs(1) > nowMs + beatMs);
    const thresholdMs = detector.reachesAtMs(phiThreshold) - nowMs;
    assert.ok(thresholdMs > 1.2 * beatMs && thresholdMs < 2 * beatMs, `${thresholdMs} ms`);
    assert.ok(Math.abs(thresholdMs - (beatMs + 2.3 * deviationMsMin)) < 50, 'as the tuning says');
  });

  it('judges from the start, by the promise alone', () => {
    const { detector } = after([]);
    assert.ok(detector.reachesAtMs(phiThreshold) < 2 * beatMs);
  });

  it('is reached when the formula says so', () => {
    const { detector, nowMs } = after(Array<number>(2 * windowSize).fill(beatMs));
    fc.assert(
      fc.property(fc.double({ min: 0.31, max: 40, noNaN: true }), (phi) => {
        const y = (detector.reachesAtMs(phi) - nowMs - beatMs) / deviationMsMin;
        const reached = Math.log10(1 + Math.exp(y * (1.5976 + 0.070566 * y * y)));
        assert.ok(Math.abs(reached - phi) < 1e-6 * Math.max(1, phi));
      }),
    );
  });

  it('does not take many frames for a promise of many', () => {
    const quiet = after(Array<number>(20).fill(beatMs));
    const busy = after(Array<number>(2000).fill(10));
    const thresholdMs = ({ detector, nowMs }: typeof quiet): number =>
      detector.reachesAtMs(phiThreshold) - nowMs;
    assert.ok(thresholdMs(busy) >= thresholdMs(quiet) - 1);
  });

  it('is more patient with beats that use to be late, within bounds', () => {
    const late = after(Array.from({ length: 40 }, (_, n) => (n % 2 === 0 ? beatMs : 1.6 * beatMs)));
    const lateMs = late.detector.reachesAtMs(phiThreshold) - late.nowMs;
    assert.ok(lateMs > 1.8 * beatMs, `${lateMs} ms`);
    const awful = after(Array<number>(40).fill(100 * beatMs));
    assert.ok(awful.detector.reachesAtMs(phiThreshold) - awful.nowMs < 4 * beatMs);
  });

  it('forgets a bad minute', () => {
    const bad = Array<number>(10).fill(2 * beatMs);
    const good = Array<number>(windowSize).fill(beatMs);
    const { detector, nowMs } = after([...bad, ...good]);
    assert.ok(detector.reachesAtMs(phiThreshold) - nowMs < 2 * beatMs);
  });

  it('does not count a silence for which we were paused', () => {
    const { detector, nowMs } = after(Array<number>(20).fill(beatMs));
    const timeoutMs = detector.reachesAtMs(phiThreshold) - nowMs;
    detector.ignoreSilence(nowMs + 60_000);
    const leftMs = detector.reachesAtMs(phiThreshold) - (nowMs + 60_000);
    assert.equal(Math.round(leftMs), Math.round(timeoutMs - beatMs));
    detector.ignoreSilence(nowMs + 100);
    assert.equal(
      Math.round(detector.reachesAtMs(phiThreshold) - nowMs - 60_000),
      Math.round(leftMs),
    );
  });
});
