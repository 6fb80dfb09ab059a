/**
 * Tracks who needs the leader of one election: pending calls, running work, and followers such as `watchLeader`.
 * It also keeps the time of the last call. From these it decides how long a node is watched, and
 * which version the next search must find.
 *
 * After the last call, a watch stays open for as long as the client had been in use, but at least 2 s and at most a
 * minute. The watch has to end, because an open stream would keep a short script from exiting.
 */
import { isNewer, type Version } from '@herald/core';
import { unmetRequirement, type LeaderCache, type KnownRecord } from '../leader/leader-cache.ts';
import type { PendingCall } from '../call/call.ts';
import { clientLimits, monitorTuning as tuning } from '../base/tuning.ts';

export class Demand {
  /** Each pending call, with the function that ends its wait. */
  readonly #waiting = new Map<PendingCall, (known: KnownRecord | undefined) => void>();
  #followers = 0;
  #runningWork = 0;
  /** Whether running work was the only reason to keep the watch open, as of the last call of `endsAtMs`. */
  #isHeldByWork = false;
  #firstCallAtMs = 0;
  #lastCallAtMs = -Infinity;

  /** Pending calls. */
  get waiting(): number {
    return this.#waiting.size;
  }

  /**
   * The time at which the client stops watching a node. Once no call or follower is left, the watch
   * stays open for as long as the preceding series of calls lasted, but at least `keepMinMs` and at
   * most `keepMaxMs`. So a script that forgets to close its client exits soon, and a service does
   * not open a new watch for each call. Work that runs beyond that time holds the watch until it ends.
   */
  endsAtMs(nowMs: number): number {
    const inUseForMs = this.#lastCallAtMs - this.#firstCallAtMs;
    const keepMs = Math.min(tuning.keepMaxMs, Math.max(tuning.keepMinMs, inUseForMs));
    const endsAtMs =
      this.#followers + this.#waiting.size > 0 ? Infinity : this.#lastCallAtMs + keepMs;
    this.#isHeldByWork = this.#runningWork > 0 && nowMs >= endsAtMs;
    return this.#isHeldByWork ? Infinity : endsAtMs;
  }

  recordCall(nowMs: number): void {
    if (nowMs - this.#lastCallAtMs > tuning.keepMaxMs) this.#firstCallAtMs = nowMs;
    this.#lastCallAtMs = nowMs;
  }

  /**
   * Keeps the watch open for running work. Call the returned function once when the work ends. That function returns
   * true if the caller must reschedule the closing of the watch. It returns false after short work, where resetting a
   * timer would cost more than the rest of the call.
   */
  addWork(): () => boolean {
    this.#runningWork++;
    return () => --this.#runningWork === 0 && this.#isHeldByWork;
  }

  /**
   * Registers a subscriber. Call the returned function once to unsubscribe; it returns true if no subscriber is left.
   */
  addFollower(): () => boolean {
    this.#followers++;
    return () => --this.#followers === 0;
  }

  /**
   * Lets `call` wait until `answerCalls` gets a record that meets its requirement.
   *
   * @param onWaitEnd Called when the wait ends, for any reason.
   * @returns `undefined` if the call ended first.
   */
  wait(call: PendingCall, onWaitEnd: () => void): Promise<KnownRecord | undefined> {
    return new Promise((resolve) => {
      const finishWait = (known: KnownRecord | undefined): void => {
        this.#waiting.delete(call);
        stopListening();
        onWaitEnd();
        resolve(known);
      };
      const stopListening = call.onEnd(() => {
        finishWait(undefined);
      });
      this.#waiting.set(call, finishWait);
    });
  }

  /** Resolves each waiting call that the record `known` satisfies. */
  answerCalls(known: KnownRecord | undefined, nowMs: number): void {
    for (const [call, finishWait] of this.#waiting) {
      if (unmetRequirement(known, call.requirement, nowMs) === undefined) finishWait(known);
    }
  }

  /** Adds the attempts of a search to all calls that wait for it. */
  shareLog(log: PendingCall['log']): void {
    for (const call of this.#waiting.keys()) call.log.append(log);
  }

  /**
   * The version that the next search must find. This is the newest known version, unless a call
   * requires a newer epoch or a refusal has named one.
   */
  minVersion(cache: LeaderCache): Version | undefined {
    const known = cache.known?.sealed.record.version;
    let version = known && { ...known, renewal: 0 };
    for (const call of this.#waiting.keys()) {
      const wanted = versionWantedBy(call, cache);
      if (wanted !== undefined && isNewer(wanted, version)) version = wanted;
    }
    return version;
  }

  /** The shortest time limit among the pending calls, or `Infinity` if there are none. */
  get shortestTimeoutMs(): number {
    let shortestMs = Infinity;
    for (const { limit } of this.#waiting.keys()) shortestMs = Math.min(shortestMs, limit.ms);
    return shortestMs;
  }

  /** How many redirects the next search may follow: the smallest remaining allowance among the calls that share it. */
  redirectsLeft(): number {
    let mostRedirects = 0;
    for (const { log } of this.#waiting.keys())
      mostRedirects = Math.max(mostRedirects, log.redirects);
    return Math.max(0, clientLimits.redirectsMax - mostRedirects);
  }
}

/**
 * The first version of the epoch that `call` waits for: its `minEpoch`, or the epoch that a refusal
 * named, whichever is newer.
 */
export function versionWantedBy(
  { requirement, work }: PendingCall,
  cache: LeaderCache,
): Version | undefined {
  const firstVersionOf = (epoch: bigint, lineage?: number): Version | undefined =>
    epoch > 0n
      ? { lineage: lineage ?? cache.lineageOf(epoch) ?? 0, epoch, sequence: 0n, renewal: 0 }
      : undefined;
  const required = firstVersionOf(requirement.minEpoch, requirement.lineage);
  const hinted = firstVersionOf(work.hintedEpoch);
  return hinted !== undefined && isNewer(hinted, required) ? hinted : required;
}
