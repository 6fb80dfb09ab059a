/** What the modules of a client share. */
import type { Random } from '@herald/core';
import type { BeliefParts } from './belief.ts';
import type { HttpOptions } from './http/http-options.ts';
import type { ListParts, MemberLists } from './member-lists.ts';
import type { SecondOpinions } from './second-opinions.ts';
import type { Reader } from './work-failure.ts';

/** What all elections that one client follows have in common. */
export interface ClientParts extends ListParts, BeliefParts {
  readonly random: Random;
  /** The client's `timeoutMs`, if the user has set it. */
  readonly givenTimeoutMs: number | undefined;
  readonly lists: MemberLists;
  readonly opinions: SecondOpinions;
  readonly counters: ClientCounters;
  readonly http: HttpOptions;
  readonly readFailure: Reader;
}

/** What a client has done since it was created, for all its elections. */
export class ClientCounters {
  /** Calls of `getLeader`. */
  calls = 0;
  /** Of these, answered from what was known, without asking. */
  cacheHits = 0;
  /** Calls that ended in an error. */
  failures = 0;
  /** Searches among the nodes, each shared by all calls that waited for it. */
  lookups = 0;
  /** Questions of searches to nodes. */
  asks = 0;
  /** Of these, asked because another one was slow. */
  hedges = 0;
  /** Of these, asked at once after a failure, or because another one was slow. */
  retries = 0;
  /** Hints followed, of nodes and electors. */
  redirects = 0;
  /** Questions to electors. */
  confirms = 0;
  /** Runs of the work of `withLeader`. */
  runs = 0;
  /** Of these, followed by another try, because the leader refused or was lost. */
  repeats = 0;
  /** Records adopted, renewals included. */
  adopted = 0;
  /** Watches opened to nodes. */
  watches = 0;
  /** Records that were ignored because no trusted key has signed them. */
  untrusted = 0;
}
