/**
 * Envoy's discovery protocol (xDS), as far as a gRPC client needs it to follow a leader. The client asks for a listener
 * by name, for the cluster that the listener names, and for the endpoints of that cluster. Here all three have the name
 * of an election, and only the endpoints ever change.
 */
import type { Server, ServerDuplexStream } from '@grpc/grpc-js';
import { limits } from '@herald/core';
import { wireBounds } from './bounds.ts';
import { asIs } from './fields.ts';
import { orMalformed, rawCodec } from './proto.ts';
import type { Malformed } from './proto.ts';
import { listOf, message } from './schema.ts';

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

/** An IP address and a port. */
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

function createCodecs() {
  return {
    request: rawCodec('DiscoveryRequest', limits.frameBytesMax),
    response: rawCodec('DiscoveryResponse'),
    manager: rawCodec('HttpConnectionManager'),
    listener: rawCodec('Listener'),
    cluster: rawCodec('Cluster'),
    endpoints: rawCodec('ClusterLoadAssignment'),
  };
}
let created: ReturnType<typeof createCodecs> | undefined;
/** Created on first use. */
const codecs = (): ReturnType<typeof createCodecs> => (created ??= createCodecs());

/** @throws WireError */
function decodeRequest(bytes: Uint8Array): DiscoveryRequest {
  const raw = requestFields.read(codecs().request.decode(bytes) as never);
  const kinds = Object.keys(typeUrls) as ResourceKind[];
  const wanted = kinds.find((kind) => typeUrls[kind] === raw.typeUrl);
  return { kind: 'request', wanted, names: raw.resourceNames, nonce: raw.responseNonce };
}

function encodeResponse({ kind, nonce, resources }: DiscoveryResponse): Buffer {
  const typeUrl = typeUrls[kind];
  const all = codecs();
  return all.response.encode({
    versionInfo: nonce,
    nonce,
    typeUrl,
    resources: resources.map(({ name, endpoint }) =>
      packed(typeUrl, all[kind].encode(contents[kind](name, endpoint))),
    ),
  });
}

/** A `google.protobuf.Any`. */
function packed(type_url: string, value: Buffer): object {
  return { type_url, value };
}

const contents = {
  listener: (name: string) => {
    const routes = [{ match: { prefix: '/' }, route: { cluster: name } }];
    const manager = codecs().manager.encode({
      routeConfig: { virtualHosts: [{ domains: ['*'], routes }] },
      httpFilters: [{ name: 'router', typedConfig: packed(routerUrl, Buffer.alloc(0)) }],
    });
    return { name, apiListener: { apiListener: packed(managerUrl, manager) } };
  },
  cluster: (name: string) => ({
    name,
    type: 'EDS',
    edsClusterConfig: { edsConfig: { ads: {} } },
    // By default a client allows only 1,024 open calls, which is too few if all go to one leader.
    circuitBreakers: { thresholds: [{ maxRequests: { value: wireBounds.uint32Max } }] },
  }),
  endpoints: (name: string, endpoint: Endpoint | undefined) => {
    const socketAddress = { address: endpoint?.host, portValue: endpoint?.port };
    const lbEndpoints = [{ endpoint: { address: { socketAddress } } }];
    // Clients ignore a locality without a weight.
    const endpoints = [{ locality: {}, lbEndpoints, loadBalancingWeight: { value: 1 } }];
    return { clusterName: name, endpoints };
  },
} as const;

export type IncomingDiscoveryRequest = DiscoveryRequest | Malformed;
export type DiscoveryCall = ServerDuplexStream<IncomingDiscoveryRequest, DiscoveryResponse>;

/** Puts the discovery service on `server`. */
export function addDiscoveryService(server: Server, handler: (call: DiscoveryCall) => void): void {
  const decode = (bytes: Buffer) => orMalformed(() => decodeRequest(bytes));
  server.register(discoveryPath, handler, encodeResponse, decode, 'bidi');
}
