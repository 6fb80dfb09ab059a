/**
 * The guard at the door of the leader's own server: decides whether a call may begin. It may while this
 * elector leads at the very moment, by its own deadline, and the caller knows of no later leadership.
 *
 * What it cannot decide is whether the call may still take effect when it ends: for that there are the
 * leadership's signal and, where it matters, a fence (`fence.ts`).
 */
import type { ServerInterceptor } from '@grpc/grpc-js';
import { parseElectionName, takeObject } from '@herald/core';
import type { ElectionName, FencingToken, NodeId, TokenLike, Version } from '@herald/core';
import type { NotLeader } from '@herald/wire';
import type { Candidacy } from '../candidacy.ts';
import type { Leadership } from '../campaign/leadership.ts';
import { checked } from '../errors.ts';
import { retryAfterMs } from '../retry-after.ts';
import type { Gossip } from '../gossip.ts';
import { compareTokens, readToken } from './fence.ts';
import { guardInterceptor } from './interceptor.ts';
import type { GuardInterceptorOptions } from './interceptor.ts';

/** What a guard needs of an elector; an `Elector` is one. */
export interface GuardedElector {
  readonly id: NodeId;
  election(name: string): GuardedCandidacy;
  readonly member: Pick<Gossip, 'answer'>;
}

export type GuardedCandidacy = Pick<
  Candidacy,
  'election' | 'version' | 'currentLeadership' | 'profile'
>;

/** The newest leadership of an election that a caller knows. `readCaller` finds it in gRPC's metadata. */
export interface CallerKnowledge extends FencingToken {
  readonly election: string;
}

/** The same, with a token as HTTP headers and the like give it. */
export type CallerLike = TokenLike & Pick<CallerKnowledge, 'election'>;

export class LeaderGuard {
  readonly #elector: GuardedElector;
  readonly #candidacy: GuardedCandidacy;

  /** Use `leaderGuard`. */
  constructor(elector: GuardedElector, candidacy: GuardedCandidacy) {
    this.#elector = elector;
    this.#candidacy = candidacy;
  }

  /** Name of the election. */
  get election(): ElectionName {
    return this.#candidacy.election;
  }

  /**
   * Returns undefined if a call may begin now, or else the refusal. Pass that to `notLeaderStatus` for gRPC, or send it
   * in the server's own protocol. Does not block.
   *
   * @param caller What the caller knows. Default: nothing; then only this elector's own standing counts.
   * @throws InvalidValueError when the caller's election is no name; ElectorError `INVALID_ARGUMENT` when its lineage and
   * epoch are no token
   */
  check(caller?: CallerLike): NotLeader | undefined {
    const isMeant = caller === undefined || caller.election === this.election;
    const own = this.#candidacy.version;
    const isCallerAhead =
      caller !== undefined && own !== undefined && compareTokens(caller, own) > 0;
    if (isMeant && own !== undefined && !isCallerAhead) return undefined;
    return this.refusal(caller);
  }

  /**
   * The refusal for a call that did not run, for example because a fence rejected its write. It names the newest known
   * leader, or when to retry.
   */
  refusal(caller?: CallerLike): NotLeader {
    // A caller that means another election gets the leader of that one, as far as the tier knows.
    const election = caller === undefined ? this.election : parseElectionName(caller.election);
    const best = this.#elector.member.answer(election, caller && startOf(caller));
    const ttlMs = this.#candidacy.profile.ttlSeconds * 1_000;
    const waitMs = retryAfterMs(best, { id: this.#elector.id, ttlMs });
    return { election, known: best.carried, retryAfterMs: waitMs === 0 ? undefined : waitMs };
  }

  /** The current leadership, or undefined. A handler writes with its token, and stops when its signal aborts. */
  leadership(): Leadership | undefined {
    return this.#candidacy.currentLeadership();
  }

  /**
   * The guard in front of the methods of a grpc-js server: `new Server({ interceptors: [guard.interceptor()] })`.
   */
  interceptor(options: GuardInterceptorOptions = {}): ServerInterceptor {
    return guardInterceptor(this, options);
  }
}

/**
 * A guard for one election of an elector.
 *
 * @throws ElectorError `UNKNOWN_ELECTION` when the elector does not take part in it.
 */
export function leaderGuard(elector: GuardedElector, election: string): LeaderGuard {
  checked(() => takeObject(elector, 'elector', 'what createElector returns', ['election']));
  return new LeaderGuard(elector, elector.election(election));
}

/** The least version of a leadership: a member that knows of it at all is not behind. */
function startOf(token: TokenLike): Version {
  return { ...readToken(token), sequence: 0n, renewal: 0 };
}
