/**
 * Members whose records others may be making up. A member seldom has a reason to announce anything, unless it is suspected.
 * If claims in its name come again and again, it may be dead, and another member answers for it. Then it is disputed, and each
 * member finds out for itself.
 */
import type { NodeId } from '../ids.ts';

/** A member is disputed after so many claims, each within `gapMs` of the one before. */
const claimsMin = 3;
const gapMs = 10_000;

/**
 * A port that refuses is proof of death. No answer is proof only after so many attempts in a row, each of which at least one
 * neighbour took part in: two zones may be cut off from each other, and half of the neighbours with us.
 */
const attemptsMin = 10;

interface Claims {
  lastMs: number;
  count: number;
  /** Indirect probes in a row that reached nobody, while the member was disputed. */
  attempts: number;
}

export class DisputedMembers {
  readonly #claims = new Map<NodeId, Claims>();

  /** A newer record came in this member's name. */
  recordClaim(nodeId: NodeId, nowMs: number): void {
    const known = this.#claims.get(nodeId);
    if (known === undefined || nowMs - known.lastMs > gapMs) {
      this.#claims.set(nodeId, { lastMs: nowMs, count: 1, attempts: 0 });
      return;
    }
    known.lastMs = nowMs;
    known.count++;
  }

  has(nodeId: NodeId): boolean {
    return (this.#claims.get(nodeId)?.count ?? 0) >= claimsMin;
  }

  /** An indirect probe failed. Returns whether that is enough to consider the member dead, whatever is claimed. */
  recordFailure(nodeId: NodeId): boolean {
    const claims = this.#claims.get(nodeId);
    return claims !== undefined && this.has(nodeId) && ++claims.attempts >= attemptsMin;
  }

  /** The member was reached. Returns whether there were claims. */
  settle(nodeId: NodeId): boolean {
    return this.#claims.delete(nodeId);
  }

  expire(nowMs: number): void {
    for (const [nodeId, { lastMs }] of this.#claims) {
      if (nowMs - lastMs > gapMs) this.#claims.delete(nodeId);
    }
  }
}
