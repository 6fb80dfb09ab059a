/**
 * Notices ids that two running processes use. Each outbids the other's generation several times a second, so the table of
 * members has one entry for both, whose address keeps changing.
 */
import type { Address, Contact, NodeId } from '@herald/core';
import { dropOldest } from './oldest.ts';

/** Generations of new processes come from the clock, so a restart is a far larger step than a few missed bids. */
const bidStepMax = 32;
/** Longer than the pause between two reports of a conflict over the own id. */
const rememberedMs = 15_000;
const idsMax = 1_024;

interface Change {
  /** The address that the table had before. */
  readonly other: Address;
  readonly atMs: number;
  /** False after a single change, because a member that moves makes one too. */
  readonly isTwin: boolean;
}

export class Twins {
  readonly #changes = new Map<NodeId, Change>();

  /** Takes a change of another member's entry. */
  replaced(before: Contact, { address, generation, nodeId }: Contact, nowMs: number): void {
    if (address === before.address || generation - before.generation > bidStepMax) return;
    const isTwin = this.#recent(nodeId, nowMs) !== undefined;
    this.#remember(nodeId, { other: before.address, atMs: nowMs, isTwin });
  }

  /** Takes another process with this member's own id. */
  met({ address, nodeId }: Contact, nowMs: number): void {
    this.#remember(nodeId, { other: address, atMs: nowMs, isTwin: true });
  }

  /** The address of a second process with this contact's id, if there is one. */
  of({ address, nodeId }: Contact, nowMs: number): Address | undefined {
    const change = this.#recent(nodeId, nowMs);
    return change?.isTwin === true && change.other !== address ? change.other : undefined;
  }

  #recent(id: NodeId, nowMs: number): Change | undefined {
    const change = this.#changes.get(id);
    return change !== undefined && nowMs - change.atMs < rememberedMs ? change : undefined;
  }

  #remember(id: NodeId, change: Change): void {
    this.#changes.delete(id);
    this.#changes.set(id, change);
    dropOldest(this.#changes, idsMax);
  }
}
