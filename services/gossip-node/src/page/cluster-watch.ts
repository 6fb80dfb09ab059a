/**
 * Looks at the cluster as `herald status` does, but only while a page is open. All readers share one look, so the load on
 * the electors does not depend on their number.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf, parseAddress, parseElectionName } from '@herald/core';
import type { Member } from '@herald/member';
import {
  answered,
  silent,
  surveyCluster,
  type AskedElector,
  type ClusterState,
  type ElectionState,
  type ElectorAnswer,
} from '@herald/program/verdict';
import { connectionFailureOf, isElectorStarting, readableReason } from '@herald/wire';
import { monotonicNowMs } from '@herald/wire/clock';
import type { AskElector } from './ask-elector.ts';

/** The time between two looks grows with what they cost. */
const everyMs = { min: 1_000, perElector: 20, perCandidacy: 0.5, perMember: 0.1 } as const;
/** A look counts for this long after the next was due. An older one dates from the last reader, or from before a freeze. */
const graceMs = 4_000;
/** An elector that was silent last time delays a look only this long. */
const silentWaitMs = 200;
const starting = { tries: 4, everyMs: 400 } as const;
/** The whole fleet answers a count, so it is repeated only while a member is behind. */
const recountMs = 10_000;

export type WatchedMember = Pick<Member, 'convergence' | 'listMembers' | 'members'>;

export interface Look {
  readonly state: ClusterState;
  /** When it began, by `monotonicNowMs`. */
  readonly atMs: number;
}

export class ClusterWatch {
  readonly #member: WatchedMember;
  readonly #ask: Pick<AskElector, 'status'>;
  #last: Look | undefined;
  #dueMs = -Infinity;
  #isLooking = false;
  readonly #silences = new Map<string, ElectorAnswer>();
  readonly #asking = new Map<string, Promise<ElectorAnswer>>();
  #count: { readonly key: string; dueMs: number; news?: ElectionState['news'] } | undefined;

  constructor(member: WatchedMember, ask: Pick<AskElector, 'status'>) {
    this.#member = member;
    this.#ask = ask;
  }

  get last(): Look | undefined {
    return this.#last;
  }

  /** Begins a look if one is due. Returns the last one, unless it is out of date. */
  current(nowMs: number): Look | undefined {
    if (!this.#isLooking && nowMs >= this.#dueMs) {
      this.#isLooking = true;
      void this.#look(nowMs).finally(() => (this.#isLooking = false));
    }
    return nowMs < this.#dueMs + graceMs ? this.#last : undefined;
  }

  async #look(atMs: number): Promise<void> {
    const own = this.#member.listMembers({
      sampleSize: 1,
      withConditions: true,
      withElections: true,
    });
    const list = { ...own, ...this.#member.members() };
    const state = await surveyCluster(list, { ask: (elector) => this.#answerOf(elector) });
    const { electors, members } = state;
    const listed = new Set(electors.map(({ electorId }) => electorId));
    for (const id of this.#silences.keys()) if (!listed.has(id)) this.#silences.delete(id);
    const costMs = electors.reduce(
      (ms, { elections }) => ms + everyMs.perElector + everyMs.perCandidacy * elections.length,
      everyMs.perMember * members.total,
    );
    this.#dueMs = atMs + Math.max(everyMs.min, costMs);
    this.#last = { atMs, state: this.#withCount(state) };
  }

  #answerOf(elector: AskedElector): Promise<ElectorAnswer> {
    const { electorId: id } = elector;
    const silence = this.#silences.get(id);
    const asking =
      this.#asking.get(id) ??
      this.#askFor(elector, silence ? 1 : starting.tries).then((answer) => {
        this.#asking.delete(id);
        if (answer.status === undefined) this.#silences.set(id, answer);
        else this.#silences.delete(id);
        return answer;
      });
    this.#asking.set(id, asking);
    return silence ? Promise.race([asking, delay(silentWaitMs, silence)]) : asking;
  }

  async #askFor(elector: AskedElector, tries: number): Promise<ElectorAnswer> {
    try {
      return answered(elector, await this.#ask.status(parseAddress(elector.address)));
    } catch (error) {
      if (tries > 1 && isElectorStarting(error))
        return delay(starting.everyMs).then(() => this.#askFor(elector, tries - 1));
      const failure = connectionFailureOf(error);
      const keyFailure = failure === 'expired' || failure === 'not-yet-valid' ? failure : undefined;
      const silence =
        failure === 'timeout'
          ? 'did not answer in time'
          : `could not be reached: ${readableReason(messageOf(error))}`;
      return silent(elector, silence, { keyFailure });
    }
  }

  /**
   * Adds the members that lack the newest leader, once the news has had a second to spread. Members that do not answer
   * are left out, because one frozen member hides all that are behind it in the tree.
   */
  #withCount(state: ClusterState): ClusterState {
    const newest = state.elections
      .filter(({ status }) => status === 'current')
      .sort((a, b) => Number((b.epoch ?? 0n) - (a.epoch ?? 0n)))[0];
    if (newest === undefined) return state;
    const key = `${newest.election} ${newest.epoch} ${state.members.live}`;
    const nowMs = monotonicNowMs();
    if (this.#count?.key !== key) this.#count = { key, dueMs: nowMs + everyMs.min };
    const count = this.#count;
    if (nowMs >= count.dueMs) {
      count.dueMs = nowMs + recountMs;
      this.#member.convergence(parseElectionName(newest.election)).then(
        ({ applied: informed, behind, counted: members, live }) => {
          count.news = {
            members,
            informed,
            behind: behind.map(({ nodeId }) => nodeId),
            unanswered: 0,
          };
          if (informed >= live) count.dueMs = Infinity;
        },
        // The member is busy with the counts of others, so this one is repeated.
        () => undefined,
      );
    }
    const elections = state.elections.map((each) =>
      each === newest ? { ...each, news: count.news } : each,
    );
    return { ...state, elections };
  }
}
