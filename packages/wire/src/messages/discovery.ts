/**
 * Envoy's discovery protocol (xDS), as far as a gRPC client needs it to follow a leader. The client asks for a listener
 * by name, for the cluster that the listener names, and for the endpoints of that cluster. Here all three have the name
 * of an election, and only the endpoints ever change.
 */
import type { Server, ServerDuplexStream } from '@grpc/grpc-js';
import { limits } from '@herald/core';
import type { ProtoMessages } from '../../generated/messages.js';
import { wireBounds } from '../base/bounds.ts';
import { asIs } from '../codec/fields.ts';
import { codecOf, orMalformed, rawCodec, type Malformed, type Written } from '../codec/proto.ts';
import { listOf, message } from '../codec/schema.ts';

/** The only method; clients call it by this name. */
export const discoveryPath =
  '/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources';

const typeUrls = {
  listener: 'type.googleapis.com/envoy.config.listener.v3.Listener',
  cluster: 'type.googleapis.com/envoy.config.cluster.v3.Cluster',
  endpoints: 'type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment',
} as const;
const filters = 'type.googleapis.com/envoy.extensions.filters';
const managerUrl = `${filters}.network.http_connection_manager.v3.HttpConnectionManager`;
const routerUrl = `${filters}.http.router.v3.Router`;

export type ResourceKind = keyof typeof typeUrls;

export interface DiscoveryRequest {
  readonly kind: 'request';
  /** `undefined` for a kind of resource that is not needed to follow a leader. */
  readonly wanted: ResourceKind | undefined;
  readonly names: readonly string[];
  /** The nonce of the last response that the client read; empty before the first one. */
  readonly nonce: string;
}

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

export interface DiscoveryResponse {
  readonly kind: ResourceKind;
  /** Differs for each response of a stream. */
  readonly nonce: string;
  /**
   * The resources that exist. In a response about endpoints, each resource also has its endpoint.
   */
  readonly resources: readonly { readonly name: string; readonly endpoint?: Endpoint }[];
}

const requestFields = message({
  resourceNames: listOf(asIs<string>(), limits.electionsPerFrameMax),
  typeUrl: asIs<string>(),
  responseNonce: asIs<string>(),
});

/** The compiler checks a literal against the proto file, so keep nested messages inside it. */
function encode<Name extends keyof ProtoMessages>(
  name: Name,
  raw: Written<ProtoMessages[Name]>,
): Buffer {
  return rawCodec(name).encode(raw);
}

/** @throws WireError */
function decodeRequest(bytes: Uint8Array): DiscoveryRequest {
  const raw = codecOf('DiscoveryRequest', requestFields, limits.frameBytesMax).decode(bytes);
  const kinds = Object.keys(typeUrls) as ResourceKind[];
  const wanted = kinds.find((kind) => typeUrls[kind] === raw.typeUrl);
  return { kind: 'request', wanted, names: raw.resourceNames, nonce: raw.responseNonce };
}

function encodeResponse({ kind, nonce, resources }: DiscoveryResponse): Buffer {
  const typeUrl = typeUrls[kind];
  return encode('DiscoveryResponse', {
    versionInfo: nonce,
    nonce,
    typeUrl,
    resources: resources.map(({ name, endpoint }) =>
      packed(typeUrl, contents[kind](name, endpoint)),
    ),
  });
}

function packed(type_url: string, value: Buffer): ProtoMessages['Any'] {
  return { type_url, value };
}

const contents = {
  listener: (name: string) => {
    const manager = encode('HttpConnectionManager', {
      routeConfig: {
        virtualHosts: [
          { domains: ['*'], routes: [{ match: { prefix: '/' }, route: { cluster: name } }] },
        ],
      },
      httpFilters: [{ name: 'router', typedConfig: packed(routerUrl, Buffer.alloc(0)) }],
    });
    return encode('Listener', { name, apiListener: { apiListener: packed(managerUrl, manager) } });
  },
  cluster: (name: string) =>
    encode('Cluster', {
      name,
      type: 'EDS',
      edsClusterConfig: { edsConfig: { ads: {} } },
      // By default a client allows only 1,024 open calls, which is too few if all go to one leader.
      circuitBreakers: { thresholds: [{ maxRequests: { value: wireBounds.uint32Max } }] },
    }),
  endpoints: (name: string, endpoint: Endpoint | undefined) =>
    encode('ClusterLoadAssignment', {
      clusterName: name,
      endpoints: [
        {
          locality: {},
          lbEndpoints: [
            {
              endpoint: {
                address: { socketAddress: { address: endpoint?.host, portValue: endpoint?.port } },
              },
            },
          ],
          // Clients ignore a locality without a weight.
          loadBalancingWeight: { value: 1 },
        },
      ],
    }),
} as const;

export type IncomingDiscoveryRequest = DiscoveryRequest | Malformed;
export type DiscoveryCall = ServerDuplexStream<IncomingDiscoveryRequest, DiscoveryResponse>;

export function addDiscoveryService(server: Server, handler: (call: DiscoveryCall) => void): void {
  const decode = (bytes: Buffer) => orMalformed(() => decodeRequest(bytes));
  server.register(discoveryPath, handler, encodeResponse, decode, 'bidi');
}
