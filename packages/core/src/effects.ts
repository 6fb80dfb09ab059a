/**
 * The boundary of the core: what goes in, what comes out. The shell feeds inputs with the time and
 * carries out effects in order; it decides nothing.
 */
import type { Contact, Role, CertifiedIdentity } from './contact.ts';
import type { Frame, RefuseReason } from './frames.ts';
import type { Address, ElectionName, LinkId } from './ids.ts';
import type { HeldRecord, SealedRecord } from './leader/record.ts';
import type { Census, MemberView } from './members/view.ts';
import type { Version } from './version.ts';

/**
 * How a stream came to its end. refused: nobody listens at that port, which is strong evidence that
 * the process is gone. lost: it broke or could not be opened in time. ended: the other end, or we, closed it in good
 * order; also what says nothing of the other end, such as a want of descriptors here.
 */
export type CloseCause = 'refused' | 'lost' | 'ended';

export type Input =
  /**
   * Another member opened a stream to us; the id comes from `Engine.newLinkId`. Where links are authenticated, the
   * certificate of the other end vouches for it.
   */
  | {
      readonly kind: 'link-accepted';
      readonly link: LinkId;
      readonly vouched?: CertifiedIdentity | undefined;
    }
  /** The stream that a `dial` effect asked for can be written to. */
  | {
      readonly kind: 'link-dialed';
      readonly link: LinkId;
      readonly vouched?: CertifiedIdentity | undefined;
    }
  /** A stream ended or could not be opened. */
  | {
      readonly kind: 'link-closed';
      readonly link: LinkId;
      readonly reason: string;
      readonly cause: CloseCause;
    }
  | { readonly kind: 'frame'; readonly link: LinkId; readonly frame: Frame }
  /** Our elector has news, issued `ageMs` ago. */
  | { readonly kind: 'publish'; readonly sealed: SealedRecord; readonly ageMs: number }
  /** The keys that signed the held records of these elections are no longer trusted: forget the records. */
  | { readonly kind: 'disown'; readonly elections: readonly ElectionName[] }
  /** A client knows a newer version than we hold: compare with others at once. */
  | { readonly kind: 'pull' }
  /** Count the members that have applied the newest change of this election. `counted` answers, within some seconds. */
  | { readonly kind: 'count'; readonly election: ElectionName; readonly details: boolean }
  /** This member is about to end all links: its departure, and all pushes that wait, go out now. */
  | { readonly kind: 'leave' }
  /** Addresses learnt elsewhere: seeds, or electors found in etcd. */
  | {
      readonly kind: 'introduce';
      readonly addresses: readonly Address[];
      readonly role: Role | undefined;
      /** Addresses that were introduced before with this role, and are no longer in use. */
      readonly gone?: readonly Address[] | undefined;
    }
  /** Others reach this member here from now on. */
  | { readonly kind: 'moved'; readonly address: Address }
  /** Time passed; due no later than `Engine.nextWakeMs`. */
  | { readonly kind: 'wake' };

export type Effect =
  | {
      readonly kind: 'dial';
      readonly link: LinkId;
      readonly address: Address;
      /**
       * link: open a stream. probe: the same, but perhaps nobody is there: find out cheaply first. look: only find out
       * whether anybody accepts; `link-closed` follows, ended if so.
       */
      readonly how: 'link' | 'probe' | 'look';
    }
  | { readonly kind: 'send'; readonly link: LinkId; readonly frame: Frame }
  /** Write what was sent, then end the stream; `link-closed` follows. */
  | { readonly kind: 'close'; readonly link: LinkId; readonly reason: string }
  | {
      readonly kind: 'applied';
      readonly held: HeldRecord;
      readonly previous: HeldRecord | undefined;
      /** False for a renewal of what was held before. */
      readonly isChange: boolean;
      /** A renewal of a record that had expired: it is valid again. */
      readonly revives: boolean;
    }
  /** The held record of this election has expired. */
  | { readonly kind: 'expired'; readonly election: ElectionName; readonly version: Version }
  /** The held record of this election was forgotten, because it was disowned or very old. */
  | { readonly kind: 'forgotten'; readonly election: ElectionName; readonly version: Version }
  /** The answer to `count`. */
  | { readonly kind: 'counted'; readonly details: boolean; readonly census: Census }
  | { readonly kind: 'link-up'; readonly link: LinkId; readonly peer: Contact }
  | {
      readonly kind: 'link-down';
      readonly link: LinkId;
      readonly peer: Contact;
      readonly reason: string;
    }
  /** The member at this address refused a link. */
  | {
      readonly kind: 'refused';
      readonly address: Address;
      readonly reason: RefuseReason;
      readonly detail: string;
    }
  | { readonly kind: 'isolation'; readonly isolated: boolean }
  /** A member joined (no `previous`), changed in status or reachability, restarted, or was forgotten (no `view`). */
  | {
      readonly kind: 'member-changed';
      readonly view: MemberView | undefined;
      readonly previous: MemberView | undefined;
    }
  /** Another process that is alive uses our node id. It receives the same effect. */
  | { readonly kind: 'identity-conflict'; readonly ours: Contact; readonly theirs: Contact };
