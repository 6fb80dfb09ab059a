/**
 * The promises of `docs/SPEC.md`, checked from outside after every step. Each compares what an
 * elector claims with what etcd holds, so a rule that is broken shows at once, and not only in the
 * rare run in which it causes two leaders.
 */
import {
  formatVersion,
  type ElectionName,
  type FencingToken,
  type LeaderRecord,
  type NodeId,
} from '@herald/core';
import { BrokenPromise, type PromiseCode } from '@herald/simulator';
import { nameOf, type Lines } from './lines.ts';
import type { Machine } from './machine.ts';
import type { Surroundings } from './surroundings.ts';
import { runtimeOf, type Candidacy } from '#src/candidacy';
import { compareTokens } from '#src/guard/index';
import type { Leadership } from '#src/term/leadership';

/**
 * P6.1: the limit on an elector's calls to etcd within one window. At rest it makes ten, and a few
 * dozen during heavy faults. Each election beyond the second adds a few, because leaderships whose
 * work ends at different times are handed over one by one.
 */
const callBound = { windowMs: 5_000, callsMax: 250, perElection: 8 } as const;
/** How far the rate of a clock may be from 1. */
export const driftMax = 0.03;
const roundingMs = 1;

export class Checks {
  readonly figures = { leaderships: 0, coveredLosses: 0, calls: 0, busiestCalls: 0 };
  readonly #around: Pick<Surroundings, 'etcd' | 'pledges' | 'report' | 'time'>;
  readonly #lines: Lines;
  readonly #ttlMs: number;
  readonly #callsMax: number;
  /** All leaderships so far, by election and token. */
  readonly #leaderships = new Map<string, AbortSignal>();
  readonly #highest = new Map<ElectionName, FencingToken>();
  #isUncovered = false;
  readonly #contents = new Map<string, string>();
  readonly #calls = new Map<NodeId, { readonly sinceMs: number; count: number }>();

  constructor(
    around: Pick<Surroundings, 'etcd' | 'pledges' | 'report' | 'time'>,
    lines: Lines,
    ttlMs: number,
    electionCount: number,
  ) {
    this.#around = around;
    this.#lines = lines;
    this.#ttlMs = ttlMs;
    this.#callsMax = callBound.callsMax + callBound.perElection * Math.max(0, electionCount - 2);
  }

  afterStep(machines: readonly Machine[]): void {
    for (const machine of machines) {
      const { runtime } = machine;
      // Skip a paused process, because querying it would wake it.
      if (runtime === undefined || !machine.life.process.isRunning) continue;
      const { refusedLineage } = runtime.lineageTracker;
      if (refusedLineage !== undefined && !this.#mayRefuse(refusedLineage)) {
        this.#break(
          'P2',
          `${machine.id} refuses a healthy etcd: ${runtime.lineageTracker.refusal ?? ''}`,
        );
      }
      for (const candidacy of runtime.candidacies.values()) {
        // P1 also covers a leadership that is being handed over.
        const leadership = runtimeOf(candidacy).campaign.term?.held;
        if (leadership !== undefined) this.#checkLeader(machine, candidacy, leadership);
      }
    }
  }

  /**
   * Called after a loss of etcd's history.
   *
   * @param isCovered Whether every clock is now ahead of all earlier readings, as P2.4 assumes. Otherwise tokens are
   *   compared only within the new history.
   */
  lost(isCovered: boolean): void {
    this.#isUncovered = !isCovered;
    if (isCovered) this.figures.coveredLosses++;
    else for (const known of [this.#highest, this.#leaderships, this.#contents]) known.clear();
  }

  /** A raise by a slow clock can stay below a lost stamp that another elector knows, and is then needed again. */
  #mayRefuse(lineage: number): boolean {
    const { loss } = this.#lines;
    return (
      loss !== undefined && (lineage < (loss.raisedTo ?? Infinity) || lineage <= loss.lostLineage)
    );
  }

  /** Checks P4.3, and that records of equal version have equal content. */
  published({ id, life: { process } }: Machine, record: LeaderRecord): void {
    if (record.kind !== 'leader') return;
    const { election, leader, validityMs, version } = record;
    const change = `${election} ${formatVersion({ ...version, renewal: 0 })}`;
    const content = JSON.stringify([leader.id, leader.address, leader.metadata]);
    const before = this.#contents.get(change) ?? content;
    this.#contents.set(change, content);
    if (before !== content)
      this.#break('P2', `${id} published ${change} as ${content}, after ${before}`);
    const leaseId = this.#lines.leaseOf(election, version);
    if (validityMs === 0 || this.#lines.takenAtMs(election, version) !== undefined) return;
    if (leaseId === undefined) {
      this.#break('INVENTED', `${id} published ${change}, which was never in etcd`);
      return;
    }
    const endMs = process.virtualMs(process.nowMs() + validityMs);
    const overMs = endMs - this.#mayNameUntilMs(leaseId, id, leader.id);
    // A record's validity has no safety margin, so allow for a slow clock that makes it last
    // longer, and for a backer's fast one.
    const drifts = this.#around.pledges.pulseOf(leaseId) === undefined ? 1.5 : 2.1;
    if (overMs <= drifts * driftMax * Math.max(this.#ttlMs, validityMs) + roundingMs) return;
    this.#break(
      'P4',
      `${id} published ${change} as valid for ${overMs.toFixed(0)} ms after its lease`,
    );
  }

  /** An elector that vouches sees only the long lease. If the key is damaged, it cannot even know of a pulse. */
  #mayNameUntilMs(leaseId: bigint, issuer: NodeId, leader: NodeId): number {
    const { etcd, pledges, time } = this.#around;
    if (issuer === leader) return pledges.safeUntilMs(leaseId);
    const hasPulse = pledges.pulseOf(leaseId) !== undefined && !leader.startsWith('etcd-');
    return Math.min(etcd.leaseEndMs(leaseId), hasPulse ? time.nowMs + this.#ttlMs : Infinity);
  }

  /** @param hasLongLease Each of its renewals then takes three requests instead of two. */
  called(id: NodeId, hasLongLease: boolean): void {
    const { nowMs } = this.#around.time;
    const last = this.#calls.get(id);
    const isOver = last === undefined || nowMs - last.sinceMs >= callBound.windowMs;
    const window = isOver ? { sinceMs: nowMs, count: 0 } : last;
    this.#calls.set(id, window);
    this.figures.calls++;
    this.figures.busiestCalls = Math.max(this.figures.busiestCalls, ++window.count);
    if (window.count <= this.#callsMax * (hasLongLease ? 3 / 2 : 1)) return;
    this.#break(
      'BOUND',
      `${id} called etcd ${window.count} times in ${(nowMs - window.sinceMs).toFixed(0)} ms`,
    );
  }

  #checkLeader({ id, life, network }: Machine, candidacy: Candidacy, leadership: Leadership): void {
    const { election, profile } = candidacy;
    const { gossip, guardedUntilMs, process } = life;
    const { token } = leadership;
    const fail = (code: PromiseCode, how: string): void => {
      this.#break(code, `${id} leads ${nameOf(election, token)} ${how}`);
    };
    const takenAtMs = this.#lines.takenAtMs(election, token);
    this.#checkToken(election, leadership, takenAtMs !== undefined, fail);

    const known = gossip.held(election)?.sealed.record.version;
    // P2.8: a leader that only a stamp outranks hands over, as after a failed check.
    const mayFinish =
      (known?.epoch ?? 0n) <= token.epoch &&
      runtimeOf(candidacy).campaign.term?.isEndingBy('outranked');
    if (known !== undefined && compareTokens(known, token) > 0 && !mayFinish)
      fail('P1', 'and knows a successor');
    const untilMs = process.nowMs() + leadership.leadingForMs();
    if (Math.abs(guardedUntilMs - untilMs) > roundingMs)
      fail('P1', 'with another deadline than its guardian');
    const endMs = process.virtualMs(untilMs);
    if (takenAtMs !== undefined) {
      // P1.11: an elector cannot detect a stale read if the answer contains everything that the
      // elector knew before.
      const shownAtMs = Math.max(takenAtMs, network.staleReadAtMs);
      const leaseMs = Math.max(this.#ttlMs, (profile.longLeaseSeconds ?? 0) * 1_000);
      if (endMs > shownAtMs + leaseMs) fail('P1', 'and has renewed since it lost its key');
      return;
    }
    const [first] = this.#lines.of(election);
    if (first?.createRevision !== token.epoch) fail('P1', 'without the lowest key');
    else if (endMs > this.#around.pledges.safeUntilMs(first.leaseId))
      fail('P1', 'until after its lease');
  }

  /**
   * P2.4. A leader whose key was removed can begin late, after its successor. Its token is then the
   * lower one.
   */
  #checkToken(
    election: ElectionName,
    { signal, token }: Leadership,
    isTaken: boolean,
    fail: (code: PromiseCode, how: string) => void,
  ): void {
    const name = nameOf(election, token);
    const known = this.#leaderships.get(name);
    if (known === signal) return;
    if (known !== undefined) fail('P2', 'with a token that was used before');
    this.#leaderships.set(name, signal);
    this.figures.leaderships++;
    const highest = this.#highest.get(election);
    const isHighest = highest === undefined || compareTokens(token, highest) > 0;
    if (!this.#lines.has(election, token)) fail('INVENTED', 'with a token that no key had');
    if (isHighest && !(isTaken && this.#isUncovered)) this.#highest.set(election, token);
    if (isTaken) return;
    if (!isHighest) fail('P2', 'after a leader with a higher token');
    const { loss } = this.#lines;
    if (loss?.isPlain === true && loss.raisedTo === undefined)
      fail('P2', 'on an etcd that was restored');
  }

  #break(code: PromiseCode, message: string): void {
    this.#around.report(new BrokenPromise(code, message));
  }
}
