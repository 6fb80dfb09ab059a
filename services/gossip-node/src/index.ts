/** The public surface of the gossip node. */
export { createGossipNode } from './gossip-node.ts';
export type { GossipNode, GossipNodeOptions } from './gossip-node.ts';
export { addNodeRoutes } from './node-routes.ts';
export { createAskElector } from './page/index.ts';
export type { LabStep, LabTarget } from './page/index.ts';
