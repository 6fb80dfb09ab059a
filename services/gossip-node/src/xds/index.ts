/**
 * Addresses of leaders for any gRPC client, by xDS.
 *
 * Rule P4.5: A client is sent to a leader only while the node's record is valid, and else to a port that refuses calls.
 */
export { addDiscovery } from './discovery-service.ts';
export type { DiscoveryOptions } from './discovery-service.ts';
export { startPlainDiscovery } from './plain-discovery.ts';
