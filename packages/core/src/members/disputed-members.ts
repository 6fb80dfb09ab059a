/**
 * Tracks members whose records may be forged. A member seldom announces anything unless it is
 * suspected. If claims in its name keep arriving, it may be dead while another member answers for
 * it. It is then disputed, and each member checks it directly.
 */
import type { NodeId } from '../ids.ts';

/** A member is disputed after this many claims, each within `gapMs` of the previous one. */
const claimsMin = 3;
const gapMs = 10_000;

/**
 * A refused connection proves that a member is dead. Silence proves it only after this many
 * consecutive attempts, each with the help of at least one neighbour, because two zones may be cut
 * off from each other with half of the neighbours on our side.
 */
const attemptsMin = 10;

interface Claims {
  lastMs: number;
  count: number;
  /** Consecutive indirect probes that failed while the member was disputed. */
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
