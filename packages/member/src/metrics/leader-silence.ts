/**
 * Measures the outages of one election, starting from the last record that the leader itself published. A crashed
 * leader's record stays valid until its lease expires, so counting only the time without a valid record would
 * understate the outage.
 */
import type { HeldRecord, NodeId, Version } from '@herald/core';

/** Tracks how long an election's leader has published no records. All times are from `Member.nowMs()`. */
export class LeaderSilence {
  #leader: { readonly id: NodeId; readonly version: Version } | undefined;
  /** When the most recent leader last published a record itself. Undefined if this member has seen no such record. */
  #leaderPublishedAtMs: number | undefined;
  #isLastRecordFromOtherElector = false;
  /** When the latest record expires. Undefined until a record arrives. */
  #validUntilMs: number | undefined;
  #totalMs = 0;
  /** The time up to which outages have been added to `#totalMs`. */
  #countedUntilMs = -Infinity;

  /** The time since the most recent leader last published a record itself. Undefined if no such record was seen. */
  unheardMs(nowMs: number): number | undefined {
    return this.#leaderPublishedAtMs === undefined
      ? undefined
      : Math.round(nowMs - this.#leaderPublishedAtMs);
  }

  /**
   * The total duration of all outages. It never decreases: an outage is added only once the record has expired or a
   * successor has appeared, and it is kept even if the same leader returns.
   */
  totalMs(nowMs: number): number {
    return this.#totalMs + (this.#hasExpired(nowMs) ? this.#uncountedOutageMs(nowMs) : 0);
  }

  applied({ ageAtApplyMs, appliedAtMs, sealed: { record } }: HeldRecord): void {
    const { epoch, lineage } = record.version;
    const isSameLeadership =
      this.#leader?.version.epoch === epoch && this.#leader.version.lineage === lineage;
    const hasExpired = this.#hasExpired(appliedAtMs);
    if (hasExpired || !isSameLeadership) {
      this.#totalMs += this.#uncountedOutageMs(appliedAtMs);
      this.#countedUntilMs = appliedAtMs;
    }
    if (!isSameLeadership && record.kind === 'leader') {
      this.#leader = { id: record.leader.id, version: record.version };
      this.#leaderPublishedAtMs = undefined;
    }
    const issuedAtMs = appliedAtMs - ageAtApplyMs;
    const validityMs = record.kind === 'leader' ? record.validityMs : 0;
    // Only the leader's own records prove that it is alive. Other electors only know that its lease has not expired.
    const isFromLeader = record.issuer === this.#leader?.id;
    // If the leader withdraws its record before the record expires, the leader was working until then. A later
    // withdrawal means that the leader was blocked or has restarted.
    const isTimely = isSameLeadership && !hasExpired && !this.#isLastRecordFromOtherElector;
    if (isFromLeader && (validityMs > 0 || isTimely)) this.#leaderPublishedAtMs = issuedAtMs;
    this.#isLastRecordFromOtherElector = !isFromLeader;
    this.#validUntilMs = Math.max(appliedAtMs, issuedAtMs + validityMs);
  }

  #hasExpired(nowMs: number): boolean {
    return nowMs >= (this.#validUntilMs ?? Infinity);
  }

  /**
   * The outage time that is not yet in `#totalMs`. A leader that is not a Herald elector publishes no records itself,
   * so its outage begins when the last record expires.
   */
  #uncountedOutageMs(nowMs: number): number {
    const outageStartMs = this.#leaderPublishedAtMs ?? this.#validUntilMs ?? nowMs;
    return Math.max(0, nowMs - Math.max(outageStartMs, this.#countedUntilMs));
  }
}
