/**
 * Which figures break a promise of docs/SPEC.md, or miss a route's goal. Each function returns one sentence for each
 * broken promise.
 */
import type { Cost, Goal } from './deployment/routes/outage.ts';
import { sum } from './figures.ts';
import type { Recovery } from './overload/recovery.ts';

/** P14.1 covers stalls below this length. */
const stallSecondsMax = 9;

const sentences = (...all: readonly (string | false)[]): string[] =>
  all.filter((each) => each !== false);

/** @param costs What each repeat of one kind of event cost the callers of one route. */
export function brokenOnRoute(costs: readonly Cost[], goal: Goal = {}): string[] {
  const { outageMsMax = Infinity, failsNoCall = false } = goal;
  const longestMs = Math.max(...costs.map(({ outageMs }) => outageMs));
  if (longestMs === Infinity) return ['callers did not reach the successor'];
  const failed = sum(costs.map((cost) => cost.failed));
  return sentences(
    longestMs > outageMsMax &&
      `an outage took ${Math.ceil(longestMs)} ms, not ${outageMsMax} at most`,
    failsNoCall && failed > 0 && `${failed} calls failed (P12)`,
  );
}

export function brokenInOutage({ knownMs, ledMs, lost }: Recovery): string[] {
  return sentences(
    ledMs === undefined && 'no replica led after the outage (P13)',
    knownMs === undefined && 'not all clients learned of the leader after the outage (P13)',
    lost > 0 && `${lost} leaderships were lost after the outage (P13.5)`,
  );
}

export function brokenInStall(stall: {
  readonly calmMs: number | undefined;
  readonly declaredDead: number;
  readonly stallSeconds: number;
}): string[] {
  const { calmMs, declaredDead, stallSeconds } = stall;
  return sentences(
    calmMs === undefined && 'the fleet did not return to its resting load (P14)',
    declaredDead > 0 &&
      stallSeconds < stallSecondsMax &&
      `live members were declared dead ${declaredDead} times (P14.1)`,
  );
}
