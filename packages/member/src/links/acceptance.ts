/**
 * Tracks which processes this member can form a cluster with. `strangers` lists the processes whose certificate or
 * cluster name was rejected. A closed connection alone is not a rejection, because a busy member closes connections
 * too.
 */
import { limits, type Address } from '@herald/core';
import { dropOldest } from '@herald/wire';

export class Acceptance {
  readonly #rejectionsByAddress = new Map<Address, string>();
  readonly #listeners = new Set<() => void>();
  #isAccepted = false;

  /** Whether this member has been in a cluster with another member at any time since it started. */
  get isAccepted(): boolean {
    return this.#isAccepted;
  }

  /** For each address, why the process there cannot form a cluster with this member. */
  get strangers(): ReadonlyMap<Address, string> {
    return this.#rejectionsByAddress;
  }

  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** Records that another member of this cluster runs at this address. */
  met(address: Address): void {
    const hasChanged = this.#rejectionsByAddress.delete(address) || !this.#isAccepted;
    this.#isAccepted = true;
    if (hasChanged) this.#notify();
  }

  rejected(address: Address, cause: string): void {
    if (this.#rejectionsByAddress.get(address) === cause) return;
    this.#rejectionsByAddress.set(address, cause);
    dropOldest(this.#rejectionsByAddress, limits.addressesMax);
    this.#notify();
  }

  /** Forgets the rejections recorded for these addresses, because new processes may reuse the addresses. */
  forget(addresses: readonly Address[]): void {
    for (const address of addresses) this.#rejectionsByAddress.delete(address);
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
