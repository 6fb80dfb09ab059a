/** A node on loopback whose answers a test decides, for the tests of the gRPC transport. */
import { Server, ServerCredentials, type ServerOptions } from '@grpc/grpc-js';
import {
  parseAddress,
  parseClusterName,
  parseNodeId,
  timestamp,
  type Address,
  type LeaderRecord,
} from '@herald/core';
import {
  addNodeService,
  channelOptions,
  encodeRecord,
  type LeaderAnswer,
  type NodeHandlers,
} from '@herald/wire';
import { claim } from './fixture.ts';

export const nodeId = parseNodeId('node-1');

export function answerOf(record: LeaderRecord): LeaderAnswer {
  return {
    status: record.kind === 'leader' ? 'current' : 'vacant',
    carried: { sealed: encodeRecord(record), ageMs: 5, hops: 2 },
    validForMs: record.kind === 'leader' ? record.validityMs - 5 : 0,
    behind: false,
    ask: [],
    nodeId,
    sentAtMs: timestamp(performance.now()),
  };
}

interface TestNode extends AsyncDisposable {
  readonly address: Address;
  readonly server: Server;
  /** Watches that are open. */
  readonly watching: () => number;
}

/** Starts a node that answers lookups and watches. By default it names leader 7. */
export async function startNode(
  {
    answer = () => answerOf(claim(7)),
    ...handlers
  }: Partial<NodeHandlers> & { readonly answer?: () => LeaderAnswer } = {},
  at?: Address,
  options: ServerOptions = {},
): Promise<TestNode> {
  const server = new Server({ ...channelOptions.server, ...options });
  let watching = 0;
  const own = parseAddress('127.0.0.1:1');
  const contact = { nodeId, generation: 1, address: own, role: 'node' } as const;
  addNodeService(server, {
    getLeader: (_call, callback) => {
      callback(null, answer());
    },
    watchLeader: (call) => {
      watching++;
      call.on('cancelled', () => watching--);
      call.write(answer());
    },
    listMembers: (_call, callback) => {
      const member = { contact, linked: false, self: true, roundTripMs: 0, inTree: false };
      callback(null, { cluster: parseClusterName('test'), members: [member] });
    },
    ...handlers,
  });
  const address = await serve(server, at);
  const stop = (): Promise<void> => {
    server.forceShutdown();
    return Promise.resolve();
  };
  return { address, server, watching: () => watching, [Symbol.asyncDispose]: stop };
}

/** Binds `server` to `at`, which by default is a free port. */
export async function serve(server: Server, at = '127.0.0.1:0'): Promise<Address> {
  return new Promise((resolve, reject) => {
    server.bindAsync(at, ServerCredentials.createInsecure(), (error, port) => {
      if (error === null) resolve(parseAddress(`127.0.0.1:${String(port)}`));
      else reject(error);
    });
  });
}
