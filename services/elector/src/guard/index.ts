/**
 * Refuses late calls and writes. A guard checks before the work begins, and a fence checks where it
 * takes effect.
 */
export { compareTokens, Fence, fence } from './fence.ts';
export type { FencingToken } from './fence.ts';
export type { GuardInterceptorOptions } from './interceptor.ts';
export type { GuardedReply } from './fastify-reply.ts';
export type { GuardedWork } from './guarded-call.ts';
export type { GuardMiddlewareOptions } from './http-refusal.ts';
export type { GuardMiddleware } from './middleware.ts';
export type { UnaryWork } from './unary.ts';
export { LeaderGuard, leaderGuard } from './leader-guard.ts';
export type {
  CallerKnowledge,
  CallerLike,
  GuardedCandidacy,
  GuardedElector,
} from './leader-guard.ts';
