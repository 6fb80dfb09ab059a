/**
 * Which processes this member can form a cluster with. A stranger is a process whose certificate or cluster name was
 * rejected. A connection that only ended proves nothing, because a busy member ends connections too.
 */
import { limits } from '@herald/core';
import type { Address } from '@herald/core';
import { dropOldest } from './oldest.ts';

export class Acceptance {
  readonly #strangers = new Map<Address, string>();
  readonly #listeners = new Set<() => void>();
  #isAccepted = false;

  /** Whether it has been in a cluster with another member at any time since its start. */
  get isAccepted(): boolean {
    return this.#isAccepted;
  }

  /** Why the process at each address is a stranger. */
  get strangers(): ReadonlyMap<Address, string> {
    return this.#strangers;
  }

  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** Another member of this cluster runs at this address. */
  met(address: Address): void {
    const isNews = this.#strangers.delete(address) || !this.#isAccepted;
    this.#isAccepted = true;
    if (isNews) this.#notify();
  }

  rejected(address: Address, cause: string): void {
    if (this.#strangers.get(address) === cause) return;
    this.#strangers.set(address, cause);
    dropOldest(this.#strangers, limits.addressesMax);
    this.#notify();
  }

  /** These addresses may be given to other processes. */
  forget(addresses: readonly Address[]): void {
    for (const address of addresses) this.#strangers.delete(address);
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
