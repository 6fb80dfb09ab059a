/** The identity of a member, how to reach it, and whether its certificate confirms that identity. */
import type { Address, NodeId } from './ids.ts';

export type Role = 'node' | 'elector';

/** The identity and address of one generation of a member. */
export interface Contact {
  readonly nodeId: NodeId;
  /** Grows with each restart of the same node id. */
  readonly generation: number;
  readonly address: Address;
  readonly role: Role;
}

/**
 * The identity in the peer's certificate. A certificate without a node id is valid for any node id.
 */
export interface CertifiedIdentity {
  readonly role: Role;
  readonly nodeId?: NodeId | undefined;
}

/** Rule P10.4: A member must have the id that its certificate names. Returns a description of the mismatch, if any. */
export function identityMismatch(
  certified: CertifiedIdentity | undefined,
  member: Contact,
): string | undefined {
  if (certified === undefined) return undefined;
  const { role, nodeId = member.nodeId } = certified;
  if (role === member.role && nodeId === member.nodeId) return undefined;
  const named = `${role}/${certified.nodeId ?? '*'}`;
  return `the certificate is that of ${named}, the greeting that of ${member.role}/${member.nodeId}`;
}
