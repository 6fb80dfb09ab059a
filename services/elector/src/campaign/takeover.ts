/**
 * Begins the leaderships that one read has granted, if they are many, as after the death of a leader.
 *
 * Rule P13.9: An elector that takes over many elections begins their leaderships first, and publishes
 * their records afterwards. A record costs several times as much as a beginning, and keeps all other
 * members busy, which may share the successor's cores.
 */
import type { Clock } from '../time/clock.ts';
import type { Reconciler } from './reconciler.ts';

/**
 * Up to this many leaderships are left to the usual pass, and have their record before the program
 * sees them. Holding it back would gain only milliseconds, and records that are published one by one
 * share no batch.
 */
const fewElections = 100;
/** For how long records are held back. The program's work for each leadership can make the beginnings slow. */
const leadAheadMs = 1_000;
/** Meanwhile one record leaves this often, so that no other elector vouches (`takeoverPauseMs`). */
const progressMs = 150;
/**
 * Shorter than the usual slice, so that about as many leaderships begin in a turn as would with their
 * records. The program may put off its work for all of them to the next turn.
 */
const sliceMs = 3;

type Due = Pick<Reconciler, 'isAboutToLead' | 'begin' | 'announce'>;

export async function takeOverIfMany(due: readonly Due[], clock: Clock): Promise<void> {
  const won = due.filter(({ isAboutToLead }) => isAboutToLead);
  if (won.length <= fewElections) return;
  const unpublished: Due[] = [];
  const publish = (count: number): Promise<void> =>
    clock.inSlices(unpublished.splice(0, count), (each) => each.announce());
  const sinceMs = clock.nowMs();
  let publishAtMs = sinceMs;
  const begin = async (each: Due): Promise<void> => {
    each.begin();
    unpublished.push(each);
    const nowMs = clock.nowMs();
    if (nowMs >= publishAtMs) {
      publishAtMs = nowMs + progressMs;
      await publish(nowMs - sinceMs < leadAheadMs ? 1 : Infinity);
    }
    // P15: the program's work for this leadership counts towards the slice.
    await clock.afterPromises();
  };
  await clock.inSlices(won, begin, sliceMs);
  await publish(Infinity);
}
