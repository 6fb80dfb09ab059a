/**
 * Starts leading the elections that this elector has just won, slowly enough to leave time to renew the lease.
 *
 * Rule P13.9: An elector that takes over many elections begins their leaderships first, and publishes their records
 * afterwards. Publishing a record costs several times as much as starting a leadership, and keeps all other members
 * busy, which may share the successor's cores. If the new leader is queried for a record, it publishes that record at
 * once, so that its gossip member agrees with `isLeader()`.
 */
import type { Gossip } from '../gossip.ts';
import type { ElectorClock } from '../time/clock.ts';
import type { Campaign } from './campaign.ts';

/**
 * With at most this many new leaderships, each record is published before the application sees the leadership.
 * Deferring the records would save only milliseconds.
 */
const undeferredElectionsMax = 100;
/**
 * Publishing leader records is deferred by at most `msEach` per election, plus `timesOwnWork` times the time spent in
 * `begin`. The limit exists because deferring gains little if application code is slow. The second term extends it on a
 * slow machine, where publishing would take CPU time from starting the remaining leaderships.
 */
const deferralLimit = { msEach: 1, timesOwnWork: 20 } as const;
/**
 * While publishing is deferred, one leader record still goes out at this interval. Otherwise other electors would start
 * publishing on this elector's behalf (`recordPauseMs`).
 */
const deferredPublishIntervalMs = 150;
/**
 * P15: limits on starting leaderships in one event loop iteration. `msMax` includes the time spent in application code,
 * and `leadershipsMax` bounds the work that the application defers to the next iteration.
 */
const iterationLimits = { msMax: 50, leadershipsMax: 16 } as const;

type TakeoverElection = Pick<Campaign, 'announce' | 'lead' | 'mayLead'>;

/** @param first The elections in which this elector's key is the lowest. */
export async function takeOver(
  first: readonly TakeoverElection[],
  clock: ElectorClock,
  gossip?: Pick<Gossip, 'expectRecords'>,
): Promise<void> {
  const won = first.filter(({ mayLead }) => mayLead);
  const isHeldBack = won.length > undeferredElectionsMax;
  const unpublished: TakeoverElection[] = [];
  let holdUntilMs = clock.nowMs() + won.length * deferralLimit.msEach;
  const begin = (each: TakeoverElection): void => {
    const startMs = clock.nowMs();
    // A successor's record may have arrived during earlier batches.
    if (each.mayLead) each.lead();
    holdUntilMs += (clock.nowMs() - startMs) * deferralLimit.timesOwnWork;
    if (isHeldBack) unpublished.push(each);
    else each.announce();
  };
  const publish = (count: number): Promise<void> =>
    clock.inSlices(unpublished.splice(0, count), (each) => each.announce());
  let publishAtMs = -Infinity;
  while (won.length > 0) {
    if (!isHeldBack && won.length > 1) gossip?.expectRecords?.();
    await beginBatch(won, begin, clock);
    const nowMs = clock.nowMs();
    if (nowMs >= publishAtMs) {
      publishAtMs = nowMs + deferredPublishIntervalMs;
      await publish(nowMs < holdUntilMs ? 1 : Infinity);
      holdUntilMs += clock.nowMs() - nowMs;
    }
    if (won.length + unpublished.length === 0) return;
    // Yield twice, so that the application's timers run before more leaderships start. `setTimeout` cannot be used
    // here, because it would never fire in an application test that mocks timers.
    await clock.sleep(0);
    await clock.sleep(0);
  }
  await publish(Infinity);
}

/** Starts as many leaderships as fit into one event loop iteration, and removes them from `waiting`. */
async function beginBatch(
  waiting: TakeoverElection[],
  begin: (each: TakeoverElection) => void,
  clock: ElectorClock,
): Promise<void> {
  const untilMs = clock.nowMs() + iterationLimits.msMax;
  for (const each of waiting.slice(0, iterationLimits.leadershipsMax)) {
    waiting.shift();
    begin(each);
    if (waiting.length > 0) await clock.afterPromises();
    if (clock.nowMs() >= untilMs) return;
  }
}
