/** All HTTP routes of a node: `/v1/…` and the page. */
import type { AnsweringMember } from '@herald/member';
import { EventStreams, type HttpRoutes } from '@herald/program/http';
import { addLeaderRoutes, addMemberRoutes, addWatchRoute } from './http/index.ts';
import { addPageRoutes, type PageMember, type PageOptions } from './page/index.ts';

export type HttpMember = AnsweringMember & PageMember;

/**
 * `streams` limits the number of event streams. By default it has the usual limit for one process.
 */
export function addNodeRoutes(
  routes: HttpRoutes,
  member: HttpMember,
  { streams = new EventStreams(), isLab = false, askElector }: Partial<PageOptions> = {},
): void {
  // Called before connections are closed, so that readers see the end of their stream instead of a reset.
  routes.addHook('preClose', () => streams.close());
  addLeaderRoutes(routes, member);
  addWatchRoute(routes, member, streams);
  addMemberRoutes(routes, member);
  addPageRoutes(routes, member, { streams, isLab, askElector });
}
