/** Rule P5.7: A call's time limit is its `timeoutMs`, or else its client's. Nothing that a server says extends it. */
export class TimeLimit {
  readonly ms: number;
  #startedAtMs: number;

  constructor(startedAtMs: number, ms: number) {
    this.ms = ms;
    this.#startedAtMs = startedAtMs;
  }

  get endsAtMs(): number {
    return this.#startedAtMs + this.ms;
  }

  /**
   * Restarts the limit from `atMs`, which may be in the future. A call with `timeoutMs: Infinity` keeps
   * restarting the client's limit while its work runs, unless the leader has been missing for that long. If the
   * work reaches the leader and then fails, the limit restarts from the end of the leader's lease.
   */
  restart(atMs: number): void {
    this.#startedAtMs = atMs;
  }

  leftMs(nowMs: number): number {
    return this.ms - (nowMs - this.#startedAtMs);
  }
}
