/**
 * The part of a gossip member that an elector uses. `Member` implements it, and tests have an
 * in-memory version.
 */
import type { Acceptance, Member, MemberObserver } from '@herald/member';

export interface Gossip extends Pick<
  Member,
  'nowMs' | 'publish' | 'leader' | 'answer' | 'introduce' | 'members' | 'signingKeyId'
> {
  /** See `Member.refusal`. */
  readonly refusal?: string | undefined;
  readonly acceptance?: Pick<Acceptance, 'isAccepted' | 'onChange' | 'strangers'>;
  readonly observers: { add(observer: MemberObserver): void };
}
