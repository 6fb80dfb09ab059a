/**
 * Begins the leaderships that one read has granted, at a pace that leaves time to renew the lease.
 *
 * Rule P13.9: An elector that takes over many elections begins their leaderships first, and publishes
 * their records afterwards. A record costs several times as much as a beginning, and keeps all other
 * members busy, which may share the successor's cores. A record that somebody asks the successor for
 * is published at once, so that its member agrees with `isLeader()`.
 */
import type { Gossip } from '../gossip.ts';
import type { Clock } from '../time/clock.ts';
import type { Reconciler } from './reconciler.ts';

/**
 * Up to this many leaderships have their record before the program sees them. Holding it back would
 * gain only milliseconds.
 */
const fewElections = 100;
/**
 * If the program's work makes the beginnings slow, the order gains little, so records are held back for a
 * limited time. A slow or throttled machine looks the same, but there Herald's own part is slow too,
 * and records that left early would starve the beginnings. So the limit grows with that part.
 */
const leadAhead = { msEach: 1, timesOwnWork: 20 } as const;
/** Meanwhile one record leaves this often, so that no other elector vouches (`recordPauseMs`). */
const progressMs = 150;
/**
 * P15: how much may begin in one turn of the event loop. The time includes the program's work for these
 * leaderships, and the count bounds the work that it puts off to the next turn.
 */
const turn = { msMax: 50, leadershipsMax: 16 } as const;

type Due = Pick<Reconciler, 'isAboutToLead' | 'begin' | 'announce'>;

export async function takeOver(
  due: readonly Due[],
  clock: Clock,
  gossip?: Pick<Gossip, 'expectRecords'>,
): Promise<void> {
  const won = due.filter(({ isAboutToLead }) => isAboutToLead);
  const isHeldBack = won.length > fewElections;
  const unpublished: Due[] = [];
  let holdUntilMs = clock.nowMs() + won.length * leadAhead.msEach;
  const begin = (each: Due): void => {
    const startMs = clock.nowMs();
    each.begin();
    holdUntilMs += (clock.nowMs() - startMs) * leadAhead.timesOwnWork;
    if (isHeldBack) unpublished.push(each);
    else each.announce();
  };
  const publish = (count: number): Promise<void> =>
    clock.inSlices(unpublished.splice(0, count), (each) => each.announce());
  let publishAtMs = -Infinity;
  while (won.length > 0) {
    if (!isHeldBack && won.length > 1) gossip?.expectRecords?.();
    await fillTurn(won, begin, clock);
    const nowMs = clock.nowMs();
    if (nowMs >= publishAtMs) {
      publishAtMs = nowMs + progressMs;
      await publish(nowMs < holdUntilMs ? 1 : Infinity);
      holdUntilMs += clock.nowMs() - nowMs;
    }
    if (won.length + unpublished.length === 0) return;
    // Twice, so that work which the program has put off with a timer runs before more begins. A timer
    // of our own would never fire in a test that fakes them.
    await clock.sleep(0);
    await clock.sleep(0);
  }
  await publish(Infinity);
}

/** Begins the leaderships of one turn, and removes them from `waiting`. */
async function fillTurn(waiting: Due[], begin: (each: Due) => void, clock: Clock): Promise<void> {
  const untilMs = clock.nowMs() + turn.msMax;
  for (const each of waiting.slice(0, turn.leadershipsMax)) {
    waiting.shift();
    begin(each);
    if (waiting.length > 0) await clock.afterPromises();
    if (clock.nowMs() >= untilMs) return;
  }
}
