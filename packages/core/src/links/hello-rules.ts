/**
 * Decides whether to accept a hello, and which of two links to the same member stays. If two
 * members dial each other at the same time, both must keep the same link.
 *
 * Rule P6.2: A member has a bounded number of links and sends a bounded amount each round. No heartbeat goes to
 * everybody.
 */
import type { Contact } from '../model/contact.ts';
import type { RefuseFrame, HelloFrame, ProtocolRange } from '../model/frames.ts';
import type { ClusterName } from '../model/ids.ts';
import { limits } from '../model/limits.ts';
import type { EngineTuning } from '../model/tuning.ts';
import type { Link, LinkTable } from '../state/link-table.ts';

export type LinkRefusal = Omit<RefuseFrame, 'contacts' | 'kind'>;

export interface Identity {
  readonly cluster: ClusterName;
  readonly protocol: ProtocolRange;
  /** This member. Its generation may rise while it runs. */
  readonly own: { readonly contact: Contact };
}

/** The reason to refuse this hello regardless of the existing links; undefined if there is none. */
export function validateHello(hello: HelloFrame, identity: Identity): LinkRefusal | undefined {
  const { cluster, own, protocol } = identity;
  if (hello.cluster !== cluster) {
    return { reason: 'cluster-mismatch', detail: `this member belongs to cluster "${cluster}"` };
  }
  if (hello.protocolMax < protocol.min || hello.protocolMin > protocol.max) {
    const detail = `this member speaks protocol ${protocol.min} to ${protocol.max}`;
    return { reason: 'protocol-mismatch', detail };
  }
  const { nodeId, generation, address } = hello.member;
  const self = own.contact;
  if (nodeId !== self.nodeId) return undefined;
  return generation === self.generation && address === self.address
    ? { reason: 'self', detail: 'you dialled yourself' }
    : {
        reason: 'invalid',
        detail: `node id "${nodeId}" is taken by ${self.address}`,
        isIdTaken: true,
      };
}

/** Whether we already have a link to a newer process (a higher generation) with the node id of `member`. */
export function isSuperseded(member: Contact, existing: Link | undefined): boolean {
  return existing?.peer !== undefined && existing.peer.generation > member.generation;
}

/**
 * Whether there is room for one more inbound link. A link that the new one would replace does not
 * count.
 */
export function hasRoomFor(
  member: Contact,
  self: Contact,
  existing: Link | undefined,
  links: LinkTable,
  tuning: EngineTuning,
): boolean {
  const betweenElectors = member.role === 'elector' && self.role === 'elector';
  const room = tuning.inboundLinks + (betweenElectors ? limits.electorLinksMax : 0);
  const freed = existing?.direction === 'inbound' ? 1 : 0;
  return links.countInbound('up') - freed < room;
}

/**
 * Chooses between two links to one member. The newer link stays, unless both ends dialled at the
 * same time. In that case the link dialled by the smaller node id stays, so that both ends make the
 * same choice.
 */
export function newLinkWins(
  newcomer: Link,
  existing: Link,
  member: Contact,
  self: Contact,
  simultaneousWithinMs: number,
  nowMs: number,
): boolean {
  const isSimultaneousDial =
    existing.direction !== newcomer.direction &&
    existing.peer?.generation === member.generation &&
    nowMs - existing.sinceMs < simultaneousWithinMs;
  if (!isSimultaneousDial) return true;
  const dialler = newcomer.direction === 'outbound' ? self : member;
  const other = newcomer.direction === 'outbound' ? member : self;
  return dialler.nodeId < other.nodeId;
}
