/** The links of one member: who is at the other end, and how far the greeting went. */
import type { Contact, CertifiedIdentity } from '../contact.ts';
import type { Address, LinkId, NodeId } from '../ids.ts';
import { LinkClock } from './link-clock.ts';

/**
 * What a dial is for. link: to stay. replacement: to stay, and an older link goes. probe: whether that member answers; it
 * ends with the greeting. look: whether anybody accepts a connection there.
 */
export type DialPurpose = 'link' | 'replacement' | 'probe' | 'look';

export type LinkDirection = 'inbound' | 'outbound';

/** dialing → (stream opens) → greeting → (hello and welcome) → up → (close asked for) → closing. */
export type LinkPhase = 'dialing' | 'greeting' | 'up' | 'closing';

export interface Link {
  readonly id: LinkId;
  readonly direction: LinkDirection;
  /** Where we dialled; undefined for inbound links. */
  readonly address: Address | undefined;
  phase: LinkPhase;
  /** The identity in the certificate of the other end; undefined where links are not authenticated. */
  vouched: CertifiedIdentity | undefined;
  /** Known once the link is up. */
  peer: Contact | undefined;
  /** When the present phase began. */
  sinceMs: number;
  readonly purpose: DialPurpose;
  readonly timeoutMs: number | undefined;
  /** Whom we expect there; undefined for inbound links, and where an address is all we know. */
  readonly target: Contact | undefined;
  readonly clock: LinkClock;
  /** The round that asked for a reply last. */
  asked: { readonly nonce: number; readonly atMs: number; isAnswered: boolean } | undefined;
  /** When its round trip is to be measured again. */
  measureAtMs: number;
  /** When this end sent something last, and when it sent a round last. */
  sentAtMs: number;
  roundAtMs: number;
}

/** Whom a dial is for. */
export interface Dialled {
  readonly address: Address;
  readonly target: Contact | undefined;
  readonly purpose: DialPurpose;
  /** Of a patient probe, which waits longer than others. */
  readonly timeoutMs?: number | undefined;
}

/** Whether the dial is only to find something out, and never becomes a link. */
export function isTemporary({ purpose }: Pick<Link, 'purpose'>): boolean {
  return purpose === 'probe' || purpose === 'look';
}

export class LinkTable {
  readonly #links = new Map<LinkId, Link>();
  readonly #upByPeer = new Map<NodeId, Link>();

  add(id: LinkId, dialled: Dialled | undefined, nowMs: number): Link {
    const link: Link = {
      id,
      direction: dialled === undefined ? 'inbound' : 'outbound',
      address: dialled?.address,
      phase: dialled === undefined ? 'greeting' : 'dialing',
      vouched: undefined,
      peer: undefined,
      sinceMs: nowMs,
      purpose: dialled?.purpose ?? 'link',
      timeoutMs: dialled?.timeoutMs,
      target: dialled?.target,
      clock: new LinkClock(),
      asked: undefined,
      measureAtMs: 0,
      sentAtMs: nowMs,
      roundAtMs: 0,
    };
    this.#links.set(id, link);
    return link;
  }

  get(id: LinkId): Link | undefined {
    return this.#links.get(id);
  }

  delete(id: LinkId): void {
    this.#links.delete(id);
  }

  all(): IterableIterator<Link> {
    return this.#links.values();
  }

  /** Links that carry frames. */
  up(): Link[] {
    return [...this.#links.values()].filter((link) => link.phase === 'up');
  }

  upTo(nodeId: NodeId): Link | undefined {
    return this.#upByPeer.get(nodeId);
  }

  /** The greeting succeeded: this is the link to that member now. */
  comeUp(link: Link, peer: Contact): void {
    link.peer = peer;
    this.#upByPeer.set(peer.nodeId, link);
  }

  /** It carries nothing any more. */
  goDown(link: Link): void {
    const nodeId = link.peer?.nodeId;
    if (nodeId !== undefined && this.#upByPeer.get(nodeId) === link) this.#upByPeer.delete(nodeId);
  }

  /** Links that others opened to us and that are in this phase. */
  countInbound(phase: LinkPhase): number {
    let count = 0;
    for (const link of this.#links.values()) {
      if (link.direction === 'inbound' && link.phase === phase) count++;
    }
    return count;
  }

  /** Links that we opened, that are to stay, and that are not on their way out. */
  outbound(): Link[] {
    return [...this.#links.values()].filter(
      (link) => link.direction === 'outbound' && link.phase !== 'closing' && !isTemporary(link),
    );
  }
}
