/** What a call needs of its client and its election. */
import type { ElectionName } from '@herald/core';
import type { LeaderCache, KnownRecord } from '../leader/leader-cache.ts';
import type { OptionNames } from '../errors.ts';
import type { HttpOptions } from '../options/http-options.ts';
import type { Monitor } from '../discovery/monitor.ts';
import type { DiscoveryParts } from '../discovery/parts.ts';
import type { Reader } from '../call/work-failure.ts';

/** What all elections that one client follows have in common. */
export interface ClientParts extends DiscoveryParts {
  /** The client's `timeoutMs`, if the user has set it. */
  readonly givenTimeoutMs: number | undefined;
  readonly http: HttpOptions;
  readonly readFailure: Reader;
  readonly optionNames: OptionNames | undefined;
  /** See `CommandOptions`. */
  readonly pagingMs: number;
}

/** One election that a client follows. */
export interface Followed {
  readonly name: ElectionName;
  readonly parts: ClientParts;
  readonly cache: LeaderCache;
  readonly monitor: Monitor;
  readonly hints: Hints;
}

/** What earlier calls have found out. None of it is signed, so it is not part of the `LeaderCache`. */
interface Hints {
  /** The record whose leader has refused work and named a later epoch. */
  disowned?: KnownRecord | undefined;
  /** The advertised address at which the last `verify` has failed. */
  unreachedElector?: string | undefined;
}
