/** What the parts of a member report to each other, by way of the outbox. */
import type { Contact } from './contact.ts';
import type { CloseCause } from './effects.ts';
import type { LinkId, NodeId } from './ids.ts';
import type { Link } from './links/links.ts';

/**
 * The outcome of a dial. answered: by the member, even if it refused a link. accepted: its address accepts connections.
 * refused: nobody listens there, or another member does. lost: nothing answered a look at its port.
 * ungreeted: a stream was not opened or not greeted, which does not tell a slow process from a lost machine.
 * frozen: the same of a patient probe, which has waited for longer than a slow process takes.
 */
export type DialOutcome = 'answered' | 'accepted' | 'refused' | 'lost' | 'ungreeted' | 'frozen';

export type CoreEvent =
  | { readonly kind: 'link-up'; readonly link: Link }
  /** `cause` is undefined where we ended the link ourselves. */
  | { readonly kind: 'link-down'; readonly link: Link; readonly cause: CloseCause | undefined }
  | { readonly kind: 'dial-ended'; readonly target: Contact; readonly outcome: DialOutcome }
  /** One page did not hold all in which our members differ from those at the other end. */
  | { readonly kind: 'more-differs'; readonly link: LinkId }
  /** A member became known, moved, or began a new life. */
  | { readonly kind: 'member-known'; readonly contact: Contact }
  /** A neighbour introduced many members, of which this one is to be checked: is anybody there? */
  | { readonly kind: 'introduced'; readonly nodeId: NodeId }
  /** A member is suspected, by this one or by another. */
  | { readonly kind: 'suspected' }
  /** A known member has a newer record that is not a suspicion. The member itself wrote it, or another one forged it. */
  | { readonly kind: 'member-claimed'; readonly nodeId: NodeId };
