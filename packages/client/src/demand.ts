/**
 * The calls and followers that want to know the leader of one election, and when the last call was made. Decides for
 * how long a node is watched for them, and what the next search has to find.
 */
import { isNewer } from '@herald/core';
import type { Version } from '@herald/core';
import { shortfall } from './belief.ts';
import type { Belief, KnownRecord } from './belief.ts';
import type { PendingCall } from './call.ts';
import { clientLimits, monitorTuning as tuning } from './tuning.ts';

export class Demand {
  /** Each call that waits, with what ends its waiting. */
  readonly #waiting = new Map<PendingCall, (known: KnownRecord | undefined) => void>();
  #followers = 0;
  #askedSinceMs = 0;
  #askedAtMs = -Infinity;

  /** Pending calls. */
  get waiting(): number {
    return this.#waiting.size;
  }

  /**
   * Until when a node is watched. For nobody, it is for as long as there were questions before, so that a program which
   * forgets to close its client ends soon, and a service does not open a watch for each question.
   */
  get endsAtMs(): number {
    if (this.#followers + this.#waiting.size > 0) return Infinity;
    const askedForMs = this.#askedAtMs - this.#askedSinceMs;
    return this.#askedAtMs + Math.min(tuning.keepMaxMs, Math.max(tuning.keepMinMs, askedForMs));
  }

  addQuestion(nowMs: number): void {
    if (nowMs - this.#askedAtMs > tuning.keepMaxMs) this.#askedSinceMs = nowMs;
    this.#askedAtMs = nowMs;
  }

  /** @returns Removes the follower, and tells whether it was the last one; to be called once. */
  addFollower(): () => boolean {
    this.#followers++;
    return () => --this.#followers === 0;
  }

  /**
   * Lets `call` wait until `answerCalls` has what it requires.
   *
   * @param onLeave Called when the waiting ends, however it does.
   * @returns `undefined` when the call ended first.
   */
  wait(call: PendingCall, onLeave: () => void): Promise<KnownRecord | undefined> {
    return new Promise((resolve) => {
      const leave = (known: KnownRecord | undefined): void => {
        this.#waiting.delete(call);
        stopListening();
        onLeave();
        resolve(known);
      };
      const stopListening = call.onEnd(() => {
        leave(undefined);
      });
      this.#waiting.set(call, leave);
    });
  }

  /** Lets those go whose requirement `known` meets. */
  answerCalls(known: KnownRecord | undefined, nowMs: number): void {
    for (const [call, leave] of this.#waiting) {
      if (shortfall(known, call.requirement, nowMs) === undefined) leave(known);
    }
  }

  /** Adds what a search has done to all calls that wait for it. */
  shareLog(log: PendingCall['log']): void {
    for (const call of this.#waiting.keys()) call.log.append(log);
  }

  /** The newest known version, or a newer epoch that a call requires or got a hint of. */
  minVersion(belief: Belief): Version | undefined {
    const known = belief.known?.sealed.record.version;
    let version = known && { ...known, renewal: 0 };
    for (const call of this.#waiting.keys()) {
      const wanted = wantedBy(call, belief);
      if (wanted !== undefined && isNewer(wanted, version)) version = wanted;
    }
    return version;
  }

  /** The time limit of the most hurried call; infinite if none waits. */
  get shortestTimeoutMs(): number {
    let shortestMs = Infinity;
    for (const { limit } of this.#waiting.keys()) shortestMs = Math.min(shortestMs, limit.ms);
    return shortestMs;
  }

  /** No call may be led through more hints than it is allowed, so the most led one decides. */
  redirectsLeft(): number {
    let most = 0;
    for (const { log } of this.#waiting.keys()) most = Math.max(most, log.redirects);
    return Math.max(0, clientLimits.redirectsMax - most);
  }
}

/** The first version of the epoch that `call` requires or got a hint of, whichever is newer. */
export function wantedBy({ requirement, work }: PendingCall, belief: Belief): Version | undefined {
  const firstOf = (epoch: bigint, lineage?: number): Version | undefined =>
    epoch > 0n
      ? { lineage: lineage ?? belief.lineageOf(epoch) ?? 0, epoch, sequence: 0n, renewal: 0 }
      : undefined;
  const required = firstOf(requirement.minEpoch, requirement.lineage);
  const hinted = firstOf(work.hintedEpoch);
  return hinted !== undefined && isNewer(hinted, required) ? hinted : required;
}
