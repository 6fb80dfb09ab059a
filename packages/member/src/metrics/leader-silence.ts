/**
 * For how long the leader of one election has gone unheard. A lost leader stops working at once, but its record stays
 * valid until its lease ends, so the time without a valid record understates an outage.
 */
import type { HeldRecord, NodeId, Version } from '@herald/core';

/** Times are on the member's clock. */
export class LeaderSilence {
  #leader: { readonly id: NodeId; readonly version: Version } | undefined;
  /** When the last leader issued its last own record. Undefined if this member has seen none. */
  #heardMs: number | undefined;
  /** From when that leader counts as silent. Infinite if it has retracted its record in time. */
  #silentFromMs = -Infinity;
  #isVouchedFor = false;
  /** When the last record expires. Undefined before the first one. */
  #validUntilMs: number | undefined;
  #totalMs = 0;
  /** `#totalMs` includes the time up to here. */
  #countedUntilMs = -Infinity;

  /** The time since the last leader's last own record. Undefined if this member has seen none. */
  unheardMs(nowMs: number): number | undefined {
    return this.#heardMs === undefined ? undefined : Math.round(nowMs - this.#heardMs);
  }

  /** Whether the last leader's own record has expired, or another elector had to vouch for it. */
  isSilent(nowMs: number): boolean {
    return nowMs >= this.#silentFromMs;
  }

  /**
   * The sum of all gaps. It never falls, because a silence is added only when the record has expired or a successor has
   * appeared. It then stays in the sum, even if the same leader returns.
   */
  totalMs(nowMs: number): number {
    return this.#totalMs + (this.#hasExpired(nowMs) ? this.#uncountedMs(nowMs) : 0);
  }

  /** To be called with each record that the member applies. */
  applied({ ageAtApplyMs, appliedAtMs, sealed: { record } }: HeldRecord): void {
    const { epoch, lineage } = record.version;
    const isSame =
      this.#leader?.version.epoch === epoch && this.#leader.version.lineage === lineage;
    const hasExpired = this.#hasExpired(appliedAtMs);
    if (hasExpired || !isSame) {
      this.#totalMs += this.#uncountedMs(appliedAtMs);
      this.#countedUntilMs = appliedAtMs;
    }
    if (!isSame && record.kind === 'leader') {
      this.#leader = { id: record.leader.id, version: record.version };
      this.#heardMs = undefined;
      this.#silentFromMs = -Infinity;
    }
    const issuedMs = appliedAtMs - ageAtApplyMs;
    const validityMs = record.kind === 'leader' ? record.validityMs : 0;
    // A record that another elector has issued only shows that the lease has not run out.
    const isOwn = record.issuer === this.#leader?.id;
    // A leader that retracts its record in time has led until then. One that does so late was blocked or has restarted.
    const isTimely = isSame && !hasExpired && !this.#isVouchedFor;
    if (isOwn && (validityMs > 0 || isTimely)) {
      this.#heardMs = issuedMs;
      this.#silentFromMs = validityMs > 0 ? issuedMs + validityMs : Infinity;
    } else if (validityMs > 0) {
      this.#silentFromMs = Math.min(this.#silentFromMs, issuedMs);
    }
    this.#isVouchedFor = !isOwn;
    this.#validUntilMs = Math.max(appliedAtMs, issuedMs + validityMs);
  }

  #hasExpired(nowMs: number): boolean {
    return nowMs >= (this.#validUntilMs ?? Infinity);
  }

  /** A candidate that is not Herald's issues no records, so its gap begins when the last record expires. */
  #uncountedMs(nowMs: number): number {
    const fromMs = this.#heardMs ?? this.#validUntilMs ?? nowMs;
    return Math.max(0, nowMs - Math.max(fromMs, this.#countedUntilMs));
  }
}
