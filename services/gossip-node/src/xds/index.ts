/**
 * Rule P4.5: A gRPC client that follows by xDS is sent to a leader only while a node can confirm that leadership.
 * Otherwise it is sent to a port that refuses calls.
 *
 * With xDS, the node resolves host names. Most clients take IP addresses only.
 */

/** Addresses of leaders for any gRPC client, by xDS. */
export { addDiscovery } from './discovery-service.ts';
export type { DiscoveryOptions } from './discovery-service.ts';
export { startPlainDiscovery } from './plain-discovery.ts';
