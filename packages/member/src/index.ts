/** The exports of @herald/member, which runs the gossip engine of @herald/core with a real clock and gRPC streams. */
export { Acceptance } from './links/acceptance.ts';
export { createMember } from './create-member.ts';
export type { MemberOptions } from './create-member.ts';
export { defaultNodeId, processNodeId } from './default-id.ts';
export { Member } from './member.ts';
export type { MemberLogger, MemberObserver } from './base/options.ts';
export { MemberError } from './base/errors.ts';
export { listenOn } from './server/listen.ts';
export { drain } from './server/response-limiting-server.ts';
export { serverError, stoppingError, tooManyError } from './base/refusals.ts';
export { nodeServiceHandlers, nodeWatchesMax } from './node-service.ts';
export type { AnsweringMember, NodeServiceOptions } from './node-service.ts';
