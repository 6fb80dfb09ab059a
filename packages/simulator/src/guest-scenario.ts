/**
 * A scenario that is defined in a package that depends on the simulator. Such a scenario brings its
 * own simulated world, and may be asynchronous.
 */

export interface GuestScenario {
  /** One sentence for the list of scenarios. */
  readonly summary: string;
  /**
   * @param log Takes a line about what happens, with its virtual time; undefined if no log is
   * wanted.
   */
  readonly prepare: (
    seed: number,
    log: ((atMs: number, line: string) => void) | undefined,
  ) => GuestRun;
}

export interface GuestRun {
  /** Plays the scenario. Rejects as soon as one of Herald's guarantees is violated. */
  readonly play: () => Promise<void>;
  readonly figures: () => Readonly<Record<string, number>>;
  readonly nowMs: () => number;
}
