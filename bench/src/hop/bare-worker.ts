/** A bare relay in a process of its own. */
import { serveWorker } from '@herald/testbed';
import { BareRelay } from '../bare-relay.ts';
import { signatureCheck } from './signed-payload.ts';

const functions = {
  /** Resolves with the relay's address. With a `publicKey`, the relay checks each signature. */
  start: async (keys: string, parent: string, publicKey?: string): Promise<string> => {
    const check = publicKey === undefined ? undefined : signatureCheck(publicKey);
    const relay = new BareRelay(keys, check);
    await relay.dial(parent);
    return await relay.listen();
  },
};

export type BareWorker = typeof functions;

serveWorker(functions);
