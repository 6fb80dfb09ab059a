/**
 * Reads the leader with nothing but gRPC and the files in `proto/`. It checks no signature, and follows no redirect.
 */
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import {
  credentials,
  makeClientConstructor,
  type Client,
  type requestCallback,
} from '@grpc/grpc-js';
import { loadSync, type MessageTypeDefinition, type ServiceDefinition } from '@grpc/proto-loader';

interface LeaderAnswer {
  readonly status: string;
  /** A `CarriedRecord` holds a `SignedRecord`, which holds the bytes of a `LeaderRecord`. */
  readonly record: { readonly record: { readonly record: Buffer } };
}

interface LeaderRecord {
  readonly version: { readonly epoch: string };
  readonly leader: { readonly id: string; readonly address: string };
}

interface NodeStub extends Client {
  getLeader(request: { election: string }, done: requestCallback<LeaderAnswer>): void;
}

const protos = loadSync('herald/v1/node.proto', {
  includeDirs: [fileURLToPath(new URL('../../../proto', import.meta.url))],
  enums: String,
  longs: String,
});
const NodeStub = makeClientConstructor(protos['herald.v1.Node'] as ServiceDefinition, 'Node');
const leaderRecord = protos['herald.v1.LeaderRecord'] as MessageTypeDefinition<
  LeaderRecord,
  LeaderRecord
>;

/** Returns undefined if the node knows no current leader. */
export async function readLeader(
  address: string,
  election: string,
): Promise<LeaderRecord | undefined> {
  const node = new NodeStub(address, credentials.createInsecure()) as unknown as NodeStub;
  try {
    const answer = await promisify(node.getLeader.bind(node))({ election });
    if (answer?.status !== 'CURRENT') return undefined;
    return leaderRecord.deserialize(answer.record.record.record);
  } finally {
    node.close();
  }
}
