/**
 * Where a client lets itself be led: what it may ask because a node named it, and which leaders it takes from records.
 * It may ask its seeds, the members that a node listed, and what its user allows. This bounds what a node can do to
 * its clients; what proves a record is its signature.
 */
import { refuse, takeList, takeText } from '@herald/core';
import type { Address } from '@herald/core';
import { checked } from './errors.ts';
import { clientLimits } from './tuning.ts';

/**
 * `host:port`, where `*` stands for any characters but a colon: `10.0.*:8080`, `*.payments.svc:*`. Or a
 * function of such an address.
 */
export type AllowTargets = readonly string[] | ((address: string) => boolean);

type Predicate = (address: string) => boolean;

export class Targets {
  readonly #seeds: ReadonlySet<string>;
  readonly #isAllowed: Predicate | undefined;
  #members: Set<string> | undefined;

  constructor(seeds: readonly Address[], isAllowed?: Predicate) {
    this.#seeds = new Set(seeds);
    this.#isAllowed = isAllowed;
  }

  /** What a node lists replaces what was listed before. */
  setMembers(members: readonly Address[]): void {
    this.#members = new Set(members);
  }

  /** A member that was missing from the sample, and that another member has confirmed. */
  addMember(address: Address): void {
    this.#members?.add(address);
  }

  /** Whether `address`, which a node named, may be asked. Before there is a list: anything. */
  mayAsk(address: string): boolean {
    if (this.#members === undefined || this.#members.has(address)) return true;
    return this.#seeds.has(address) || this.allows(address);
  }

  /** Whether the user allows `address`, by name. */
  allows(address: string): boolean {
    return this.#isAllowed?.(address) === true;
  }

  /** Whether records of a leader at `address` are accepted. */
  acceptsLeaderAt(address: string): boolean {
    return this.#isAllowed === undefined || this.#isAllowed(address);
  }
}

/** @throws HeraldClientError `INVALID_ARGUMENT` that names the pattern. */
export function parseAllowTargets(allow: AllowTargets | null | undefined): Predicate | undefined {
  if (allow === undefined || allow === null) return undefined;
  if (typeof allow === 'function') return allow;
  const { allowTargetsMax: max } = clientLimits;
  const patterns = checked(() => takeList(allow, 'allowTargets', takePattern, { max }));
  return (address) => patterns.some((pattern) => pattern.test(address));
}

function takePattern(given: unknown, field: string): RegExp {
  const text = takeText(given, field);
  if (!/^[^\s]+:([0-9]+|\*)$/.test(text)) {
    return refuse(field, 'must be host:port, with * for any characters', text);
  }
  const literal = text.replace(/[\\^$.|?+()[\]{}]/g, '\\$&').replace(/\*+/g, '[^:]*');
  return new RegExp(`^${literal}$`, 'i');
}
