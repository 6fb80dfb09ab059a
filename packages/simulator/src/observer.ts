/** The view of a simulation that checks and meters get. */
import type { Contact, Effect, Frame, Input } from '@herald/core';
import type { Engine } from '@herald/core/engine';
import type { PushesFrame } from '@herald/wire';

export interface SimulatedMember {
  readonly index: number;
  /** The member's current contact. Its generation grows with each restart. */
  readonly contact: Contact;
  readonly engine: Engine;
  readonly alive: boolean;
  readonly pausedUntilMs: number;
  /**
   * When the member was last started, killed, paused or cut off. For a long pause, this is the time
   * at which the pause ends.
   */
  readonly disturbedAtMs: number;
}

/** Watches a simulation without changing it. A check throws when a promise is broken. */
export interface SimulationObserver {
  started?(member: SimulatedMember): void;
  /** Called if the fleet starts already formed, with all members knowing each other. */
  formed?(): void;
  /** Called when a member has left or died. */
  ended?(member: SimulatedMember): void;
  /**
   * Called after every input that a member handled. Checks that must hold at every step belong
   * here.
   */
  stepped?(member: SimulatedMember, input: Input, effects: readonly Effect[]): void;
  /** @param to The index of the receiver. */
  sent?(member: SimulatedMember, message: Frame | PushesFrame, to: number): void;
}
