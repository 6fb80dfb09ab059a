/** Elections, members and changes over HTTP. */
export { addLeaderRoutes, knownLeaderIn } from './leader-routes.ts';
export type { LeaderSource } from './leader-routes.ts';
export { addMemberRoutes } from './member-routes.ts';
export { electionPath, sendUnknownElection } from './parameters.ts';
export { tooManyStreams, sendEvents } from './send-events.ts';
export { addWatchRoute } from './watch-route.ts';
