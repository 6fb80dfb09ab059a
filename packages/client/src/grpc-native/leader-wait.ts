/**
 * Lets a stub's call wait in its channel while there is no leader to send it to. gRPC's wait-for-ready would wait until
 * the call's deadline, and a deadline would also end the call while it runs.
 *
 * Rule P5.14: Unless `waitForReady` is set, a call that cannot be sent waits until the client's time limit has passed
 * since its start. It then fails with the channel's last error. That limit never ends a call that was sent.
 */
import { experimental, type Metadata, type StatusObject } from '@grpc/grpc-js';
import { systemClock, type CancelTimer } from '../base/clock.ts';
import { quotas } from '../base/quota.ts';

/** The key of the wait among the options of a call's metadata, which grpc-js passes to the picker and does not send. */
const waitKey = Symbol('wait');
const queued = { pickResultType: experimental.PickResultType.QUEUE, status: null } as const;

export class LeaderWait {
  /** Why the call is held. `undefined` unless it is. */
  obstacle: StatusObject | undefined;
  readonly #untilMs: number;
  readonly #giveUp: (obstacle: StatusObject) => void;
  #cancelTimer: CancelTimer | undefined;
  #releasePlace: (() => void) | undefined;

  constructor(limitMs: number, giveUp: (obstacle: StatusObject) => void) {
    this.#untilMs = systemClock.nowMs() + limitMs;
    this.#giveUp = giveUp;
  }

  attachTo(metadata: Metadata): void {
    metadata.setOptions({ ...metadata.getOptions(), ...{ [waitKey]: this } });
  }

  /** @returns whether the call may still wait. */
  hold(obstacle: StatusObject): boolean {
    const leftMs = this.#untilMs - systemClock.nowMs();
    if (leftMs <= 0) return false;
    this.#releasePlace ??= quotas.calls.take();
    if (this.#releasePlace === undefined) return false;
    this.obstacle = obstacle;
    this.#cancelTimer ??= systemClock.startTimer(leftMs, () =>
      this.#giveUp(this.obstacle ?? obstacle),
    );
    return true;
  }

  release(): void {
    this.#cancelTimer?.();
    this.#releasePlace?.();
    this.#cancelTimer = this.#releasePlace = this.obstacle = undefined;
  }
}

/** Wraps `picker`, so that it holds the calls that have a `LeaderWait`, instead of failing them. */
export function withWaits(picker: experimental.Picker): experimental.Picker {
  return {
    pick: (args) => {
      const picked = picker.pick(args);
      const wait = (args.metadata.getOptions() as { [waitKey]?: LeaderWait })[waitKey];
      if (picked.subchannel !== null) wait?.release();
      return picked.status !== null && wait?.hold(picked.status)
        ? { ...picked, ...queued }
        : picked;
    },
  };
}
