/**
 * The guard in the leader's own server decides whether a call may begin. It cannot tell whether the
 * leadership still holds when the call takes effect. The leadership's signal and a fence cover
 * that.
 *
 * Rule P8.1: A guarded call begins only while its elector leads, by its own deadline, and its
 * caller knows of no later leader.
 */
import type { ServerInterceptor } from '@grpc/grpc-js';
import {
  parseElectionName,
  takeName,
  takeObject,
  withJson,
  type ElectionName,
  type FencingToken,
  type NodeId,
  type TokenLike,
  type Version,
  type AllowUndefined,
} from '@herald/core';
import { creationCheck, type NotLeader } from '@herald/wire';
import type { Candidacy } from '../candidacy.ts';
import type { Leadership } from '../term/leadership.ts';
import { Term } from '../term/term.ts';
import { Ticket } from '../term/ticket.ts';
import { checked } from '../errors.ts';
import { retryAfterMs } from '../term/retry-after.ts';
import type { Gossip } from '../gossip.ts';
import { compareTokens, readToken } from './fence.ts';
import type { CallGuard } from './guarded-call.ts';
import { guardInterceptor, type GuardInterceptorOptions } from './interceptor.ts';
import {
  guardMiddleware,
  type GuardMiddleware,
  type GuardMiddlewareOptions,
} from './middleware.ts';

/** The part of an elector that a guard uses. `Elector` implements it. */
export interface GuardedElector {
  /** The id of the elector whose service is guarded. */
  readonly id: NodeId;
  /** Returns the candidacy that decides whether calls are admitted. */
  election(name: string): GuardedCandidacy;
  /** Provides the newest known leader, which a refusal names. */
  readonly member: Pick<Gossip, 'answer'>;
}

/** The part of a `Candidacy` that a guard reads. */
export type GuardedCandidacy = Pick<
  Candidacy,
  'election' | 'version' | 'currentLeadership' | 'profile'
>;

/**
 * The newest leadership that a caller knows of in an election. `readCaller` reads it from gRPC
 * metadata.
 */
export interface CallerKnowledge extends FencingToken {
  /** The election to which the caller's token belongs. */
  readonly election: string;
}

/** Like `CallerKnowledge`, but lineage and epoch may also be strings, as in HTTP headers. */
export type CallerLike = TokenLike & Pick<CallerKnowledge, 'election'>;

const checkInterceptorNames = creationCheck<GuardInterceptorOptions>('interceptor', {
  guards: true,
  endStreams: true,
});
const checkMiddlewareNames = creationCheck<GuardMiddlewareOptions>('middleware', {
  status: true,
  endStreams: true,
});

export class LeaderGuard {
  readonly #elector: GuardedElector;
  readonly #candidacy: GuardedCandidacy;
  readonly #callGuard: CallGuard;

  /** Use `leaderGuard`. */
  constructor(elector: GuardedElector, candidacy: GuardedCandidacy) {
    this.#elector = elector;
    this.#candidacy = candidacy;
    this.#callGuard = {
      election: candidacy.election,
      check: (caller) => this.check(caller),
      addressMeantBy: (caller) => {
        const own = lastTermOf(candidacy)?.held.token;
        const isOwn = own !== undefined && compareTokens(caller, own) === 0;
        return isOwn ? candidacy.profile.address : undefined;
      },
      open: () => candidacy.currentLeadership(),
      term: () => termOf(candidacy),
    };
  }

  /** Name of the election. */
  get election(): ElectionName {
    return this.#candidacy.election;
  }

  /**
   * Returns undefined if a call may begin now, or else the refusal. Pass that to `notLeaderStatus` for gRPC, or send it in
   * the server's own protocol. A hand-over does not wait for such a call, because it cannot see its end.
   *
   * @param given The newest leadership that the caller knows of. A bare token refers to this election. If omitted, the
   * guard checks only whether this elector leads.
   * @throws InvalidValueError if the caller's election is not a valid name; ElectorError `INVALID_ARGUMENT` if its lineage
   * and epoch are not a valid token
   */
  check(given?: CallerLike | TokenLike | string): NotLeader | undefined {
    const caller = this.#callerOf(given);
    const isMeant = caller === undefined || caller.election === this.election;
    if (caller !== undefined && isMeant)
      lastTicketOf(this.#candidacy)?.noteCaller(readToken(caller));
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
  refusal(given?: CallerLike | TokenLike | string): NotLeader {
    const caller = this.#callerOf(given);
    // If the caller asked for another election, name the known leader of that election.
    const election =
      caller === undefined
        ? this.election
        : takeName(caller.election, 'election', parseElectionName);
    const best = this.#elector.member.answer(election, caller && startOf(caller));
    const ttlMs = this.#candidacy.profile.ttlSeconds * 1_000;
    const waitMs = retryAfterMs(best, { id: this.#elector.id, ttlMs });
    return {
      election,
      known: withJson(best.carried),
      retryAfterMs: waitMs === 0 ? undefined : waitMs,
    };
  }

  /**
   * The current leadership, or undefined. A handler writes with its token, and stops when its signal aborts. In a planned
   * change it lasts while guarded calls are in progress.
   */
  leadership(): Leadership | undefined {
    const term = termOf(this.#candidacy);
    if (term === undefined) return this.#candidacy.currentLeadership();
    return term.open.isLeader() || term.has('call') ? term.held : undefined;
  }

  /**
   * Returns an interceptor that guards the methods of a grpc-js server: `new Server({ interceptors:
   * [guard.interceptor()] })`.
   */
  interceptor(options: AllowUndefined<GuardInterceptorOptions> = {}): ServerInterceptor {
    return guardInterceptor(
      this.#callGuard,
      checked(() => checkInterceptorNames(options)),
    );
  }

  /**
   * Returns a middleware that guards the handlers of `node:http` or Express:
   * `app.use(guard.middleware())`.
   *
   * @throws ElectorError `INVALID_ARGUMENT`
   */
  middleware(options: GuardMiddlewareOptions = {}): GuardMiddleware {
    checked(() => checkMiddlewareNames(options));
    return guardMiddleware(this.#callGuard, options);
  }

  #callerOf(given: CallerLike | TokenLike | string | undefined): CallerLike | undefined {
    if (given === undefined || isCaller(given)) return given;
    return { election: this.election, ...readToken(given) };
  }
}

function isCaller(given: CallerLike | TokenLike | string | null): given is CallerLike {
  return typeof given === 'object' && given !== null && 'election' in given;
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

/**
 * Undefined for a custom `GuardedCandidacy`, which does not track its leaderships as `Term`
 * objects.
 */
function lastTermOf(candidacy: GuardedCandidacy): Term | undefined {
  const { lastTerm } = candidacy as { readonly lastTerm?: unknown };
  return lastTerm instanceof Term ? lastTerm : undefined;
}

function lastTicketOf(candidacy: GuardedCandidacy): Ticket | undefined {
  const { lastTicket } = candidacy as { readonly lastTicket?: unknown };
  return lastTicket instanceof Ticket ? lastTicket : undefined;
}

function termOf(candidacy: GuardedCandidacy): Term | undefined {
  const term = lastTermOf(candidacy);
  return term?.held.isLeader() === true ? term : undefined;
}

/**
 * The lowest version that a leadership can have. With this, a member that holds any record of the
 * leadership does not count as behind the caller.
 */
function startOf(token: TokenLike): Version {
  return { ...readToken(token), sequence: 0n, renewal: 0 };
}
