/** The client state and the election state that a call uses. */
import type { ElectionName } from '@herald/core';
import type { LeaderCache, KnownRecord } from '../leader/leader-cache.ts';
import type { OptionNames } from '../errors.ts';
import type { HttpOptions } from '../options/http-options.ts';
import type { Monitor } from '../discovery/monitor.ts';
import type { DiscoveryParts } from '../discovery/parts.ts';
import type { FailureClassifier } from '../call/work-failure.ts';
import type { SharedConfirmations } from './shared-confirmations.ts';

export interface ClientParts extends DiscoveryParts {
  readonly givenLastAnswerMs: number | undefined;
  readonly http: HttpOptions;
  readonly readFailure: FailureClassifier;
  readonly optionNames: OptionNames | undefined;
  /** See `CommandOptions`. */
  readonly pagingMs: number;
}

export interface ElectionContext {
  readonly name: ElectionName;
  readonly parts: ClientParts;
  readonly cache: LeaderCache;
  readonly monitor: Monitor;
  readonly confirmations: SharedConfirmations;
  readonly hints: Hints;
}

/** Hints from earlier calls. They are not signed, so they are kept out of the `LeaderCache`. */
interface Hints {
  /** The record of a leader that has refused work and reported a newer epoch. */
  deposedRecord?: KnownRecord | undefined;
  /** The advertised address of the elector that the last `verify` request failed to reach. */
  unreachedElector?: string | undefined;
}
