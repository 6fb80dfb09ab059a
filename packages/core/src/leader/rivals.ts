/**
 * Within one history of etcd, lineage and epoch grow together. Two records that disagree are *rivals*: one has the higher
 * lineage, and the other has an epoch that is not lower. The higher lineage may come from a raise, but also from an elector
 * that has a wrong etcd or has not noticed a loss, because lineages follow the clock.
 *
 * Rule P2.8: A member answers a newer rival with its own record, which makes such an elector refuse its etcd. While its own
 * leader lives, the member accepts the rival only if that is still renewed after the answer.
 */
import type { ElectionName } from '../model/ids.ts';
import { ageMs, validForMs, type HeldRecord, type LeaderRecord } from '../model/record.ts';
import { isSameChange, type Version } from '../model/version.ts';

/** How long an answer may take to stop the rival's elector. */
const answerMs = 1_000;

export function areRivals(older: LeaderRecord, newer: LeaderRecord): boolean {
  const [was, is] = [older.version, newer.version];
  if (was.lineage >= is.lineage || was.epoch < is.epoch) return false;
  // The lineage of a candidate that is not Herald's can rise within its epoch.
  return (
    was.epoch > is.epoch || (newer.kind === 'leader' && newer.leader.electorAddress !== undefined)
  );
}

export class Rivals {
  readonly #answered = new Map<
    ElectionName,
    { readonly version: Version; readonly atMs: number }
  >();

  /** Whether `rival`, which has just been answered, may replace `held`. */
  prevails(rival: HeldRecord, held: HeldRecord, nowMs: number): boolean {
    const { election, version } = rival.sealed.record;
    let first = this.#answered.get(election);
    if (first === undefined || !isSameChange(first.version, version))
      first = { version, atMs: nowMs };
    const isOver = validForMs(held, nowMs) <= 0 && ageMs(held, nowMs) >= ageMs(rival, nowMs);
    const prevails = isOver || nowMs - ageMs(rival, nowMs) >= first.atMs + answerMs;
    if (prevails) this.#answered.delete(election);
    else this.#answered.set(election, first);
    return prevails;
  }
}
