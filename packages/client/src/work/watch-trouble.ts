/**
 * Reports why a watch has no leader to yield. A watch never gives up, so wrong seeds, keys or names would otherwise
 * look like a quiet cluster. This file reads the monitor's attempts, and sends no requests of its own.
 */
import { failedCall } from './at-leader.ts';
import { anyLeader, unmetRequirement } from '../leader/leader-cache.ts';
import { PendingCall } from '../call/call.ts';
import type { CancelTimer } from '../base/clock.ts';
import { warn } from '../base/warn.ts';
import type { ClientErrorCode, HeraldClientError } from '../errors.ts';
import { safeHook } from '../hooks.ts';
import type { ElectionContext } from './followed.ts';
import { TimeLimit } from '../call/time-limit.ts';

/** Longer than a first connection or a change of leader usually takes. */
const reportAfterMs = 2_000;

/**
 * Calls `onTrouble` once per error code, when two checks in a row find no current leader. A wiped or restored etcd is
 * often detected only after the code was reported. That cause needs manual action, so it then becomes a process
 * warning.
 */
export function reportTrouble(
  followed: ElectionContext,
  onTrouble: (error: HeraldClientError) => void,
): CancelTimer {
  const { cache, parts } = followed;
  const reported = new Set<ClientErrorCode | 'set-back'>();
  let wasLeaderless = false;
  let cancel: CancelTimer;
  const check = (): void => {
    cancel = parts.clock.startTimer(reportAfterMs, check);
    const isLeaderless =
      unmetRequirement(cache.known, anyLeader, parts.clock.nowMs()) !== undefined;
    const error = isLeaderless && wasLeaderless ? leaderlessError(followed) : undefined;
    wasLeaderless = isLeaderless;
    if (!isLeaderless) reported.clear();
    if (error === undefined) return;
    const isSetBack = cache.refusal?.kind === 'set-back';
    if (!reported.has(error.code)) safeHook('onTrouble', onTrouble)(error);
    else if (isSetBack && !reported.has('set-back')) warnOf(error);
    reported.add(error.code);
    if (isSetBack) reported.add('set-back');
  };
  check();
  return () => {
    cancel();
  };
}

const warnedOf = new WeakSet<ElectionContext>();

/** The default if `onTrouble` is not set: warns once per election if a new watch gets no record in time. */
export function warnIfNoRecord(followed: ElectionContext): CancelTimer {
  return followed.parts.clock.startTimer(reportAfterMs, () => {
    if (followed.cache.known !== undefined || warnedOf.has(followed)) return;
    warnedOf.add(followed);
    warnOf(leaderlessError(followed));
  });
}

function warnOf({ code, message }: HeraldClientError): void {
  warn(`watchLeader keeps trying: ${code}: ${message}`);
}

/** The error that `getLeader` would throw after waiting for `reportAfterMs`. */
function leaderlessError(followed: ElectionContext): HeraldClientError {
  const { monitor, name, parts } = followed;
  using call = new PendingCall({
    clock: parts.clock,
    closing: parts.closing,
    hooks: {},
    requirement: anyLeader,
    start: { what: 'getLeader', election: name },
    signal: undefined,
    limit: new TimeLimit(parts.clock.nowMs(), reportAfterMs),
  });
  monitor.copySearchesTo(call.log);
  return failedCall(followed, call);
}
