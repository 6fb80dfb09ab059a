/** Counts events as they happen. All other metrics are read from the elector at each scrape. */
import type { ElectionName } from '@herald/core';
import type { MemberObserver } from '@herald/member';

export interface Meter extends MemberObserver {
  renewed(election: ElectionName, outcome: 'ok' | 'failed', durationMs: number): void;
  /** A renewal has succeeded shortly before the deadline. */
  renewedLate(): void;
  /** This elector has taken over from a leader whose end was not planned. */
  tookOverUnplanned(election: ElectionName): void;
  /** This elector has taken over from a leader whose hand-over refused new work for this long. */
  tookOverAfterRefusal(election: ElectionName, refusedMs: number): void;
  askedForPledges(outcome: 'ok' | 'failed'): void;
  /** This elector has revoked another's long lease. */
  revoked(): void;
  etcdCall(session: 'data' | 'lease', outcome: 'ok' | 'failed'): void;
}

export const noMeter: Meter = {
  renewed: () => undefined,
  renewedLate: () => undefined,
  tookOverUnplanned: () => undefined,
  tookOverAfterRefusal: () => undefined,
  askedForPledges: () => undefined,
  revoked: () => undefined,
  etcdCall: () => undefined,
};
