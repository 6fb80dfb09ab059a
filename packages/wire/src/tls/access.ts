/**
 * Decides which methods a caller may use, by the role in its certificate.
 *
 * Rule P10.3: Only members open links, any role may read, and only operators change anything. A method that is not in
 * the table is for operators, unless it belongs to a standard service, so a new one is closed until it is added here.
 */
import type { ClusterName } from '@herald/core';
import { discoveryPath } from '../messages/discovery.ts';
import { electorService, gossipService, nodeService } from '../services.ts';
import {
  peerRoles,
  identityRefusalOf,
  type IdentityReading,
  type PeerRole,
} from './peer-identity.ts';

const members = ['elector', 'node'] as const satisfies readonly PeerRole[];
const operators = ['operator'] as const satisfies readonly PeerRole[];

const rolesByPath = new Map<string, readonly PeerRole[]>([
  [gossipService.link.path, members],
  ...Object.values(nodeService).map(({ path }) => [path, peerRoles] as const),
  [discoveryPath, peerRoles],
  [electorService.confirm.path, peerRoles],
  [electorService.status.path, peerRoles],
  [electorService.stepDown.path, operators],
  [electorService.setPaused.path, operators],
  [electorService.getJob.path, peerRoles],
  [electorService.forgetRuns.path, operators],
  [electorService.listJobs.path, peerRoles],
  [electorService.orderJob.path, operators],
  [electorService.getHistory.path, peerRoles],
  [electorService.pledge.path, ['elector']],
]);

/**
 * Health and reflection are open to all roles, because balancers and tools need them and they
 * reveal no secrets.
 */
const isStandard = /^\/grpc\.(health|reflection)\./;

/** The roles that may call the method at `path`, e.g. `/herald.v1.Elector/StepDown`. */
export function rolesFor(path: string): readonly PeerRole[] {
  return rolesByPath.get(path) ?? (isStandard.test(path) ? peerRoles : operators);
}

/** Why the peer must not call the method at `path` of a member of `cluster`; undefined when it may. */
export function accessRefusal(
  path: string,
  peer: IdentityReading,
  cluster: ClusterName,
): Extract<IdentityReading, { kind: 'refused' }> | undefined {
  const refusal =
    peer.kind === 'refused' ? peer : identityRefusalOf(peer.identity, cluster, rolesFor(path));
  if (refusal === undefined) return undefined;
  return { ...refusal, detail: `${path.slice(path.lastIndexOf('/') + 1)}: ${refusal.detail}` };
}
