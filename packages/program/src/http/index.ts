/** HTTP servers of Herald's processes: health, metrics, and further routes. */
export { addApiRoute, invalidRequest, noParameters } from './api-route.ts';
export type { HttpReply, HttpRoutes } from './api-route.ts';
export { EventStreams } from './event-stream.ts';
export type { ServerEvent } from './event-stream.ts';
export {
  cacheHeaders,
  leaderReply,
  leaderReplySchema,
  matchesTag,
  parseVersion,
  versionReply,
  versionSchema,
  versionText,
} from './leader-reply.ts';
export type { KnownLeader } from './leader-reply.ts';
export { sendProblem } from './problem.ts';
export type { ProblemKind } from './problem.ts';
export { startOperationsServer } from './operations-server.ts';
export type { OperationsServer, OperationsServerOptions, Readiness } from './operations-server.ts';
