/** A bare relay in a process of its own. */
import { serveWorker } from '@herald/testbed';
import { BareRelay } from './bare-relay.ts';

const functions = {
  /** Resolves with the relay's address. */
  start: async (keys: string, parent: string): Promise<string> => {
    const relay = new BareRelay(keys);
    await relay.follow(parent, relay.send);
    return await relay.listen();
  },
};

export type BareWorker = typeof functions;

serveWorker(functions);
