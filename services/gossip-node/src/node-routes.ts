/** All HTTP routes of a node: the `/v1/…` API and the web UI. */
import type { AnsweringMember } from '@herald/member';
import { EventStreams, type HttpRoutes } from '@herald/program/http';
import { addLeaderRoutes, addMemberRoutes, addWatchRoute } from './http/index.ts';
import { addPageRoutes, type PageMember, type PageOptions } from './page/index.ts';

export type HttpMember = AnsweringMember & PageMember;

/**
 * Registers the routes. `streams` limits the open server-sent event streams, and defaults to the standard per-process
 * limit.
 */
export function addNodeRoutes(
  routes: HttpRoutes,
  member: HttpMember,
  { streams = new EventStreams(), ...page }: Partial<PageOptions> = {},
): void {
  // Called before connections are closed, so that readers see the end of their stream instead of a reset.
  routes.addHook('preClose', () => streams.close());
  addLeaderRoutes(routes, member);
  addWatchRoute(routes, member, streams);
  addMemberRoutes(routes, member);
  addPageRoutes(routes, member, { streams, ...page });
}
