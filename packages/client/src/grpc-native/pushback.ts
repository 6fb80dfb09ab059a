/**
 * Remembers the methods for which a channel's leader has just refused a new call, and asked to retry later. It does that
 * throughout a hand-over. A refusal costs the caller more than an answer, so at thousands of calls a second, sending them
 * all would use up its core.
 *
 * P5.16: for the delay that the leader has asked for, a stub sends it only a few new calls of that method. Their
 * refusals renew the delay. The other calls wait, until it has passed, one of those few is answered, or another leader is
 * known.
 */
import { Metadata, status, type StatusObject } from '@grpc/grpc-js';
import { systemClock, type CancelTimer } from '@herald/wire/clock';

/** How often a new call is sent all the same, to find out whether the leader still refuses. */
export const probeEveryMs = 40;
/** Caps the leader's delay, as the default back-off does for a refused call. */
const delayMsMax = 500;

export class Pushback {
  /** The last refusal, as the cause for a call that ends while it waits. */
  obstacle: StatusObject = { code: status.UNAVAILABLE, details: '', metadata: new Metadata() };
  #untilMs = -Infinity;
  /** Whether the leader has answered a probe, and so refuses only some calls of the method. */
  #isPartial = false;
  #probedAtMs = systemClock.nowMs();
  #pause: (PromiseWithResolvers<void> & { readonly cancel: CancelTimer }) | undefined;

  get isActive(): boolean {
    return !this.#isPartial && systemClock.nowMs() < this.#untilMs;
  }

  renew(delayMs: number, details: string): void {
    if (systemClock.nowMs() >= this.#untilMs) this.#isPartial = false;
    this.#untilMs = systemClock.nowMs() + Math.min(delayMs, delayMsMax);
    this.obstacle = { ...this.obstacle, details };
  }

  /** Claims the next probe. Returns false if it is not due. */
  takeProbe(): boolean {
    const nowMs = systemClock.nowMs();
    if (nowMs < this.#probedAtMs + probeEveryMs) return false;
    this.#probedAtMs = nowMs;
    return true;
  }

  /** Resolves when the delay that is known now has passed. A refusal may have renewed it by then. */
  pause(): Promise<void> {
    this.#pause ??= {
      ...Promise.withResolvers(),
      cancel: systemClock.startTimer(this.#untilMs - systemClock.nowMs(), () => this.#wake()),
    };
    return this.#pause.promise;
  }

  /** Holds no more calls until the refusals have paused, because the leader may answer any of them. */
  probeAnswered(): void {
    this.#isPartial = true;
    this.#wake();
  }

  end(): void {
    this.#untilMs = -Infinity;
    this.#wake();
  }

  #wake(): void {
    this.#pause?.cancel();
    this.#pause?.resolve();
    this.#pause = undefined;
  }
}

/** The pushbacks of one leader, by method. Its other methods may be unguarded, and still work. */
export type Pushbacks = Map<string, Pushback>;
