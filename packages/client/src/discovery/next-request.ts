/**
 * Decides which member a client asks next about an election, and when. `monitor.ts` carries that out.
 *
 *     While no watch is good, open one more. Of those that answer, keep only the best.
 *
 * The client keeps two connections: to the *home*, which all its elections watch, and to the *spare*. The kept watch of
 * an election puts it in one of three states:
 *
 *   searching   There is none, or it is silent.
 *               - `findMember` asks the `bestMember`, as soon as the open requests have failed or are late.
 *               - `retrySeed` asks a seed again every 750 ms.
 *   doubting    It answers, but brings no renewals of a leader.
 *               - `doubt` asks the spare at once, and then the spare or a new member every 2.2 to 15 s.
 *   settled     It is good.
 *               - `keepSpare` asks the spare after a failed call, and new nodes until home and spare are both nodes.
 *
 * While it answers, two more cases come first:
 *               - `followHome` opens a watch at the home, if the kept one is elsewhere.
 *               - `serveCalls` asks the watched member and follows its redirect, if a call needs a fresher or newer
 *                 record.
 *
 * A member whose answer `isBetter` than the kept watch becomes the home. Beside an answering watch, other members get
 * only a *lookup*, which is a watch that ends with its first answer. So an outage of etcd adds no stream.
 */
import { isNewer, type Address } from '@herald/core';
import { checkTuning, clientLimits, searchTuning, watchTuning } from '../base/tuning.ts';
import type { Endpoint, EndpointPool } from './endpoints.ts';
import type { Retries } from './pace.ts';
import type { DiscoveryParts } from './parts.ts';
import type { Order, Watch } from './watch.ts';

/** The state of one election's search. `Pace` has the times that all elections share. */
export interface Situation {
  /** The best watch that has answered. */
  kept: Watch | undefined;
  /** The watches and lookups that have no answer yet. */
  open: readonly Watch[];
  /** The latest requests of the running search: for a watch, or else for waiting calls. */
  search: readonly Watch[];
  /** `Infinity` while there is no search. */
  searchedSinceMs: number;
  /** When a search is due for calls that need a fresher or newer record. */
  lookUpAtMs: number;
  /** The leader has just become overdue, or a call to it has failed. */
  isCheckDue: boolean;
  doubtedSinceMs: number;
  /** The kept watch is not replaced by one at the home, or reopened, before this time. */
  moveAtMs: number;
}

interface View extends Readonly<Situation>, DiscoveryParts {
  readonly nowMs: number;
  readonly demand: { mayRedirect(): boolean };
  /** This election's own back-off. */
  readonly retries: Retries;
}

type KeptView = View & { readonly kept: Watch };

/** A request to send, the end of a search that has nobody left to ask, or the time at which to decide again. */
export type Step = Order | 'give-up' | number;

export type State = 'searching' | 'doubting' | 'settled';

export function stateOf(kept: Watch | undefined): State {
  if (kept === undefined || kept.isSilent) return 'searching';
  return kept.isOverdue ? 'doubting' : 'settled';
}

/**
 * Decides the next step. The caller has to send a returned request, because it is already counted against its rate
 * limit.
 */
export function nextStep(view: View): Step {
  const { kept } = view;
  if (kept === undefined || kept.isSilent) return firstDue(view, [findMember, retrySeed]);
  return firstDue({ ...view, kept }, [followHome, serveCalls, kept.isOverdue ? doubt : keepSpare]);
}

function firstDue<Given>(view: Given, rules: readonly ((view: Given) => Step)[]): Step {
  let atMs = Infinity;
  for (const rule of rules) {
    const step = rule(view);
    if (typeof step !== 'number') return step;
    atMs = Math.min(atMs, step);
  }
  return atMs;
}

/**
 * The order in which members are asked: the home, the spare, other nodes, electors, and last those that have just
 * failed.
 *
 * @param unanswered How many members have just failed to answer. Seeds then come first, because the user chose them as
 *   reachable, and after a few more failures electors do too.
 */
export function bestMember(
  endpoints: EndpointPool,
  nowMs: number,
  exclude: readonly (Address | undefined)[],
  unanswered = 0,
): Address | undefined {
  return endpoints.lowest(nowMs, ({ address, ejectedUntilMs, failures, isElector, isSeed }) => {
    if (exclude.includes(address)) return undefined;
    if (ejectedUntilMs > nowMs) return 9;
    if (address === endpoints.home) return 1;
    // Keep the spare after one failure, because it may only have stalled, with its connection still open.
    if (address === endpoints.spare && failures < 2) return 2;
    const isPreferred = isSeed && unanswered > 0;
    if (!isElector) return isPreferred ? 3 : 6;
    if (unanswered >= searchTuning.electorsAfter) return isPreferred ? 4 : 5;
    return isPreferred ? 7 : 8;
  });
}

/** Whether the member that has just given its first answer to `other` should be watched instead. */
export function isBetter(other: Watch, kept: Watch | undefined, endpoints: EndpointPool): boolean {
  if (kept === undefined || kept.isSilent) return true;
  const knowsMore = other.version !== undefined && isNewer(other.version, kept.version);
  // Leave only an overdue watch for a member that knows more, because news reaches healthy members one after another.
  if (knowsMore && (kept.isOverdue || kept.answer?.behind === true)) return true;
  if (other.outcome === 'behind') return false;
  if (other.outcome !== 'current' && kept.answer?.status === 'current') return false;
  if (other.endpoint === kept.endpoint) return other.how === 'watch';
  return isBetterPlace(other.endpoint, kept, endpoints);
}

/**
 * P13.4: a node is better than an elector, even if that is the home. Otherwise the home is better than any other
 * member.
 */
function isBetterPlace(address: Address, { endpoint }: Watch, endpoints: EndpointPool): boolean {
  const { home = endpoint } = endpoints;
  if (!endpoints.isNode(address)) return address === home && !endpoints.isNode(endpoint);
  return address === home || !endpoints.isNode(endpoint) || !endpoints.isNode(home);
}

/**
 * Chooses the next member to watch. Slow requests stay open beside the next one. A member that has failed is asked only
 * after a back-off, by watch and lookup in turn, because a lookup also works at the member's limit of watches.
 */
function findMember(view: View): Step {
  const { endpoints, kept, nowMs, open, pace, random, search } = view;
  const waiting = open.filter((each) => search.includes(each));
  const asked = waiting.map(({ endpoint }) => endpoint);
  const other = bestMember(endpoints, nowMs, [...asked, kept?.endpoint], search.length);
  // Wait for the open requests until they are late, unless another election has reached the home meanwhile.
  const isHomeBack = other !== undefined && other === endpoints.home && endpoints.isSound(other);
  if (!isHomeBack && waiting.some(({ isLate }) => !isLate)) return Infinity;
  const isRefused = nowMs < pace.refusedUntilMs;
  // Give one try to a member that another election's refusals have ejected, because it is better than a silent one.
  const isFirstTry = isRefused && kept !== undefined && search.length === 0;
  // If no sound member is left, a silent one is asked again, because a request can get lost.
  const endpoint =
    other !== undefined && (isFirstTry || !endpoints.isEjected(other, nowMs))
      ? other
      : (bestMember(endpoints, nowMs, asked, search.length) ?? bestMember(endpoints, nowMs, []));
  const pushbacksMs = endpoint ? [0] : endpoints.all.map((each) => each.pushedBackUntilMs);
  const freeAtMs = Math.max(pace.busyUntilMs, Math.min(...pushbacksMs));
  // Wait with jitter, so that one election finds out for all whether the members are still busy.
  if (!endpoint || nowMs < freeAtMs) return freeAtMs + (random() * (freeAtMs - nowMs)) / 2;
  const hasFailed =
    isRefused || !endpoints.isSound(endpoint) || endpoints.isEjected(endpoint, nowMs);
  const retries = isRefused ? view.retries : pace.retries;
  if (hasFailed && nowMs < retries.atMs) return retries.atMs;
  if (hasFailed) retries.backOff(nowMs);
  const last = search.at(-1);
  const isFirst = hasFailed || last === undefined;
  const reason = waiting.length > 0 ? 'hedge' : isFirst ? 'first' : 'retry';
  const isLookup = last?.how === 'watch' && (hasFailed || last.error?.retryAfterMs);
  return { endpoint, how: isLookup ? 'lookup' : 'watch', reason };
}

/**
 * P5.10: asks a seed again from time to time, because it usually comes back, whereas other members may be gone for
 * good.
 */
function retrySeed({ endpoints, nowMs, open, pace, searchedSinceMs }: View): Step {
  const atMs = Math.max(searchedSinceMs, pace.seedRetriedAtMs) + searchTuning.seedRetryMs;
  if (nowMs < atMs) return atMs;
  const endpoint = endpoints.lowest(nowMs, ({ address, failures, isSeed, roundTripMs }) => {
    const wasAsked = failures > 0 || roundTripMs !== undefined;
    return isSeed && wasAsked && open.every((each) => each.endpoint !== address) ? 0 : undefined;
  });
  if (endpoint === undefined) return nowMs + searchTuning.seedRetryMs;
  pace.seedRetriedAtMs = nowMs;
  pace.retries.backOff(nowMs);
  return { endpoint, how: 'watch', reason: 'seed' };
}

/** P13.2: a watch follows the others to the home. A provisional watch is opened again where it is. */
function followHome({ endpoints, kept, moveAtMs, nowMs, open, search }: KeptView): Step {
  const { home = kept.endpoint } = endpoints;
  const shouldMove =
    home !== kept.endpoint &&
    !endpoints.isEjected(home, nowMs) &&
    (kept.isOverdue || isBetterPlace(home, kept, endpoints));
  const shouldReopen = kept.isProvisional && search.length === 0;
  if (!(shouldMove || shouldReopen) || open.some(({ reason }) => reason === 'move'))
    return Infinity;
  if (nowMs < moveAtMs) return moveAtMs;
  return { endpoint: shouldMove ? home : kept.endpoint, how: 'watch', reason: 'move' };
}

/**
 * Asks the watched member, and follows redirects. One or two more members are asked if that is slow or leads nowhere.
 */
function serveCalls(view: KeptView): Step {
  const { endpoints, kept, lookUpAtMs, nowMs, open, search } = view;
  const last = search.at(-1);
  if (last === undefined) {
    if (nowMs < lookUpAtMs) return lookUpAtMs;
    const isEjected = endpoints.isEjected(kept.endpoint, nowMs);
    const first = isEjected ? bestMember(endpoints, nowMs, []) : kept.endpoint;
    return first === undefined ? 'give-up' : lookUp(first, 'first');
  }
  const otherwise = search.some((each) => open.includes(each)) ? Infinity : 'give-up';
  if (search.length >= clientLimits.asksPerSearchMax) return otherwise;
  const asked = search.map(({ endpoint }) => endpoint);
  const redirect = followRedirect(view, asked);
  if (redirect !== undefined) return redirect;
  const next = bestMember(endpoints, nowMs, asked);
  if (next === undefined || endpoints.isEjected(next, nowMs)) return otherwise;
  const pending = search.findLast((each) => open.includes(each));
  if (pending !== undefined && last.error === undefined) {
    const hedges = search.filter(({ reason }) => reason === 'hedge');
    const mayHedge = pending.isLate && hedges.length < 2 && !hedges.includes(pending);
    return mayHedge ? lookUp(next, 'hedge') : Infinity;
  }
  // P13.3: stop if a second member is busy or behind too, because a third connection would only add to the load.
  return search.length === 1 || last.error?.retryAfterMs === 0 ? lookUp(next, 'retry') : otherwise;
}

/** Rule P5.1: A client follows a bounded number of redirects, and only towards a newer record than its own. */
function followRedirect(view: View, asked: readonly Address[]): Order | undefined {
  const { demand, endpoints, nowMs, pace, search, targets } = view;
  const followed = search.flatMap(({ namedBy }) => namedBy ?? []);
  const from = search.findLast(({ answer, endpoint }) => answer && !followed.includes(endpoint));
  if (!from?.answer || followed.length >= clientLimits.redirectsMax) return undefined;
  const named = from.answer.ask
    .flatMap((address) => targets.routeTo(address) ?? [])
    .filter((address) => !asked.includes(address));
  const connected = named.find((address) => endpoints.isConnected(address));
  const endpoint = connected ?? named.find((address) => targets.mayAsk(address)) ?? named[0];
  if (endpoint === undefined || !demand.mayRedirect()) return undefined;
  if (connected === undefined && !pace.redirectDials.take(nowMs)) return undefined;
  return { endpoint, how: 'lookup', reason: 'redirect', namedBy: from.endpoint };
}

/**
 * Rule P13.1: A member that reports no leader may be cut off, but is nearly always right. So each election asks the
 * spare once, and then all share one schedule, which slows down but never stops, and seldom opens a connection.
 */
function doubt(view: KeptView): Step {
  const { doubtedSinceMs, endpoints, isCheckDue, kept, nowMs, pace, random } = view;
  const { pauseMaxMs, pauseMinMs, pauseShare, pauseSpread } = checkTuning;
  const grownMs = pauseShare * (pace.checkedAtMs - doubtedSinceMs - pauseMinMs);
  const pauseMs = Math.min(pauseMaxMs, Math.max(pauseMinMs, grownMs));
  // Add jitter, which also decides which election gets the turn.
  const turnAtMs = pace.checkedAtMs + pauseMs * (1 + pauseSpread * random());
  const atMs = Math.max(turnAtMs, kept.leaderlessAtMs + watchTuning.changeMs);
  if (nowMs < atMs && !isCheckDue) return atMs;
  const scouted = isCheckDue ? undefined : scout(view);
  return lookUp(scouted ?? bestMember(endpoints, nowMs, [kept.endpoint]), 'check');
}

/**
 * Picks a new member, in case both connected ones are cut off. Every fourth is an elector, which comes later if the
 * leader has resigned, because a vacancy is then likely. Seeds begin with the sixth, because all clients share them.
 */
function scout(view: KeptView): Address | undefined {
  const { doubtedSinceMs, endpoints, kept, nowMs, pace } = view;
  const record = kept.answer?.carried?.sealed.record;
  const hasResigned = record?.kind === 'vacancy' || record?.validityMs === 0;
  const { scouts } = pace;
  const isElectorDue = scouts % 4 === (hasResigned ? 3 : 2);
  const seedlessMs = nowMs - Math.max(doubtedSinceMs, pace.seedScoutedAtMs);
  const isSeedDue = (scouts > 4 && scouts % 4 === 1) || seedlessMs > checkTuning.seedAfterMs;
  // Let a seed skip the cooldown of slow checks, because all checks are slow if only the seeds can be reached.
  if (nowMs < pace.dialAtMs && !isSeedDue) return undefined;
  const endpoint =
    newMember(view, ({ isSeed }) => isSeed && isSeedDue) ??
    newMember(view, ({ isElector }) => isElector && isElectorDue) ??
    newMember(view, ({ isElector }) => !isElector || !endpoints.isNode(kept.endpoint));
  if (endpoint !== undefined && !pace.scoutDials.take(nowMs)) return undefined;
  pace.scouts++;
  if (isSeedDue) pace.seedScoutedAtMs = nowMs;
  return endpoint;
}

/**
 * P13.2, P13.4: looks for nodes, at a slowing pace, until the home and the spare are two of them. Then only keeps the
 * spare's connection from being closed as idle. Each answer of the watch runs this rule, so it needs no timer.
 */
function keepSpare(view: KeptView): Step {
  const { endpoints, isCheckDue, kept, nowMs, pace } = view;
  const { pauseMinMs, upkeepMs } = checkTuning;
  if (isCheckDue) return lookUp(bestMember(endpoints, nowMs, [kept.endpoint]), 'check');
  if (nowMs < kept.spareAtMs) return kept.spareAtMs;
  const idleMs = nowMs - pace.upkeptAtMs;
  const grownMs = Math.max(pauseMinMs, (pace.upkeptAtMs - endpoints.movedAtMs) / 2);
  if (idleMs < Math.min(grownMs, upkeepMs) || nowMs < pace.dialAtMs) return Infinity;
  const lacksNode = endpoints.homeAndSpare.filter((each) => endpoints.isNode(each)).length < 2;
  const endpoint =
    newMember(view, ({ isElector }) => lacksNode && !isElector) ??
    bestMember(endpoints, nowMs, [kept.endpoint]);
  const isSettled =
    endpoint && endpoints.isConnected(endpoint) && !isBetterPlace(endpoint, kept, endpoints);
  return isSettled && idleMs < upkeepMs ? Infinity : lookUp(endpoint, 'upkeep');
}

/** A member of the given kind that is not connected, and has not failed recently. */
function newMember({ endpoints, nowMs }: View, isOfKind: (member: Endpoint) => boolean) {
  const { homeAndSpare } = endpoints;
  return endpoints.lowest(nowMs, (member) => {
    const isNew = !homeAndSpare.includes(member.address) && member.ejectedUntilMs <= nowMs;
    return isNew && isOfKind(member) ? 0 : undefined;
  });
}

function lookUp(endpoint: Address | undefined, reason: Order['reason']): Step {
  return endpoint === undefined ? Infinity : { endpoint, how: 'lookup', reason };
}
