/** What those who check and those who measure see of a simulation. */
import type { Contact, Effect, Frame, Input } from '@herald/core';
import type { Engine } from '@herald/core/engine';
import type { PushesFrame } from '@herald/wire';

export interface SimulatedMember {
  readonly index: number;
  /** Of its present life: the generation grows with each restart. */
  readonly contact: Contact;
  readonly engine: Engine;
  readonly alive: boolean;
  readonly pausedUntilMs: number;
  /** When it was last started, killed, paused or cut off, or will be no more. */
  readonly disturbedAtMs: number;
}

/** Watches a simulation without changing it. A check throws when a promise is broken. */
export interface SimulationObserver {
  started?(member: SimulatedMember): void;
  /** All that were started know each other already: the fleet begins so. */
  formed?(): void;
  /** It left or died. */
  ended?(member: SimulatedMember): void;
  /** Called after every input that a member took: the place for checks that hold at every step. */
  stepped?(member: SimulatedMember, input: Input, effects: readonly Effect[]): void;
  sent?(member: SimulatedMember, message: Frame | PushesFrame): void;
}
