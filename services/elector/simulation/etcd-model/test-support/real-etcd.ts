/** A real etcd, called through plain gRPC clients, because etcd3's own calls retry, keep tokens and reword errors. */
import { Metadata, type ClientDuplexStream } from '@grpc/grpc-js';
import { Etcd3, type IWatchCreateRequest, type IWatchResponse } from 'etcd3';

const serviceOf = {
  txn: 'KV',
  compact: 'KV',
  leaseGrant: 'Lease',
  leaseKeepAlive: 'Lease',
  leaseRevoke: 'Lease',
  leaseTimeToLive: 'Lease',
  status: 'Maintenance',
  memberList: 'Cluster',
  authenticate: 'Auth',
  watch: 'Watch',
} as const;

type Method = keyof typeof serviceOf;
type Stream = ClientDuplexStream<object, object>;

export class RealEtcd extends Etcd3 {
  constructor(endpoint: string) {
    // A shared connection would carry its back-off over a restart of etcd.
    super({ hosts: endpoint, grpcOptions: { 'grpc.use_local_subchannel_pool': 1 } });
  }

  async call(method: Exclude<Method, 'watch'>, request: object, token = ''): Promise<object> {
    const start = await this.#method(method);
    return new Promise((resolve, reject) => {
      if (method === 'leaseKeepAlive') {
        const stream = start(metadataOf(token));
        stream.on('data', resolve).on('error', reject).end(request);
      } else {
        start(request, metadataOf(token), (error: Error | null, response: object) => {
          if (error) reject(error);
          else resolve(response);
        });
      }
    });
  }

  /** Opens a watch on its own stream. Resolves with the function that ends it. */
  async openWatch(
    request: IWatchCreateRequest,
    send: (response: IWatchResponse) => void,
    token = '',
  ): Promise<() => void> {
    const stream = (await this.#method('watch'))(metadataOf(token));
    // A stream fails when it is cancelled or etcd stops. Any other failure shows as missing responses.
    stream.on('error', () => undefined);
    stream.on('data', send).write({ create_request: request });
    return () => stream.cancel();
  }

  #method(method: Method): Promise<(...parameters: unknown[]) => Stream> {
    return this.pool.withConnection(serviceOf[method], ({ client }) => {
      const methods = client as unknown as Record<Method, (...parameters: unknown[]) => Stream>;
      return methods[method].bind(client);
    });
  }
}

function metadataOf(token: string): Metadata {
  const metadata = new Metadata();
  if (token !== '') metadata.set('token', token);
  return metadata;
}
