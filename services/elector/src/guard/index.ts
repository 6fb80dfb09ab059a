/**
 * Refuses late calls and writes. A guard checks before the work begins, and a fence checks where it
 * takes effect.
 */
export { compareTokens, Fence, fence } from './fence.ts';
export type { FencingToken } from './fence.ts';
export type { GuardInterceptorOptions } from './interceptor.ts';
export type { GuardMiddleware, GuardMiddlewareOptions } from './middleware.ts';
export { LeaderGuard, leaderGuard } from './leader-guard.ts';
export type {
  CallerKnowledge,
  CallerLike,
  GuardedCandidacy,
  GuardedElector,
} from './leader-guard.ts';
