/**
 * Lets a stub's call wait in its channel while there is no leader to send it to. gRPC's wait-for-ready would wait until
 * the call's deadline, and a deadline would also end the call while it runs.
 *
 * Rule P5.14: Unless `waitForReady` is set, a call that cannot be sent waits until the client's time limit has passed
 * since its start. Only that attempt then fails, with the channel's last error, so the limit neither ends a call that was
 * sent, nor defeats a `retryPolicy`.
 */
import {
  experimental,
  type connectivityState,
  type Metadata,
  type StatusObject,
} from '@grpc/grpc-js';
import { systemClock, type CancelTimer } from '../base/clock.ts';
import { quotas } from '../base/quota.ts';

/** The key of the wait among the options of a call's metadata, which grpc-js passes to the picker and does not send. */
const waitKey = Symbol('wait');
const failed = experimental.PickResultType.TRANSIENT_FAILURE;
const queued = { pickResultType: experimental.PickResultType.QUEUE, status: null } as const;

/** Each retry of the held calls costs as much as there are calls, so those that end close together share one. */
const retryAfterMs = (heldCount: number): number => 100 + heldCount / 20;

export class LeaderWait {
  /** Why the call is held. `undefined` unless it is. */
  obstacle: StatusObject | undefined;
  readonly untilMs: number;
  #releasePlace: (() => void) | undefined;

  constructor(limitMs: number) {
    this.untilMs = systemClock.nowMs() + limitMs;
  }

  attachTo(metadata: Metadata): void {
    metadata.setOptions({ ...metadata.getOptions(), ...{ [waitKey]: this } });
  }

  /** @returns whether the call may still wait. */
  hold(obstacle: StatusObject): boolean {
    if (systemClock.nowMs() >= this.untilMs) return false;
    this.#releasePlace ??= quotas.calls.take();
    if (this.#releasePlace === undefined) return false;
    this.obstacle = obstacle;
    return true;
  }

  release(): void {
    this.#releasePlace?.();
    this.#releasePlace = this.obstacle = undefined;
  }
}

/** Publishes a channel's pickers, and publishes one again when the time of a call that it holds is up. */
export class HeldCalls {
  readonly #helper: experimental.ChannelControlHelper;
  /** How many calls the last picker has held. */
  #heldCount = 0;
  #retry: { readonly atMs: number; readonly cancel: CancelTimer } | undefined;

  constructor(helper: experimental.ChannelControlHelper) {
    this.#helper = helper;
  }

  /** @param holds Whether calls with a `LeaderWait` are held where `picker` would fail them. */
  publish(
    state: connectivityState,
    picker: experimental.Picker,
    message: string | null,
    holds: boolean,
  ): void {
    this.stop();
    let heldCount = 0;
    const pick: experimental.Picker['pick'] = (args) => {
      const picked = picker.pick(args);
      const wait = (args.metadata.getOptions() as { [waitKey]?: LeaderWait })[waitKey];
      // A call that has been held keeps its limit while the channel connects.
      const status = picked.subchannel === null ? (picked.status ?? wait?.obstacle) : undefined;
      if (wait && status && holds && wait.hold(status)) {
        heldCount++;
        this.#retryAt(wait.untilMs, () => {
          this.#heldCount = heldCount;
          this.publish(state, picker, message, holds);
        });
        return { ...picked, ...queued };
      }
      wait?.release();
      return status ? { ...picked, pickResultType: failed, status } : picked;
    };
    this.#helper.updateState(state, { pick }, message);
  }

  stop(): void {
    this.#retry?.cancel();
    this.#retry = undefined;
  }

  #retryAt(atMs: number, retry: () => void): void {
    if (atMs >= (this.#retry?.atMs ?? Infinity)) return;
    this.stop();
    const delayMs = Math.max(retryAfterMs(this.#heldCount), atMs - systemClock.nowMs());
    this.#retry = { atMs, cancel: systemClock.startTimer(delayMs, retry) };
  }
}
