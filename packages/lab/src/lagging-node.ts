/**
 * A real gossip node that can be made to miss updates. It stretches the convergence window, which usually lasts
 * milliseconds, for as long as a demonstration or a test needs it. Cutting its network would not do that, because
 * a node gives up silent links after some seconds, and then has no member to redirect to.
 */
import { createGossipNode, type GossipNode, type GossipNodeOptions } from '@herald/gossip-node';

export interface LaggingNode extends GossipNode {
  /** Drops all further leader records. The node keeps its links, and still answers clients. */
  dropUpdates(): void;
}

export async function startLaggingNode(options: GossipNodeOptions): Promise<LaggingNode> {
  let isDropping = false;
  const node = await createGossipNode({
    ...options,
    trust: {
      // This is the only objection that drops a record without ending its link.
      objectionTo: (sealed) => (isDropping ? 'unknown-key' : options.trust?.objectionTo(sealed)),
      onReplaced: () => () => undefined,
    },
  });
  return {
    ...node,
    dropUpdates: () => {
      isDropping = true;
    },
  };
}
