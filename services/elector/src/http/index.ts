/** The HTTP routes that an elector serves in addition to those of every node. */
export { addLeaderRoute } from './leader-route.ts';
export type { IsReady } from './leader-route.ts';
