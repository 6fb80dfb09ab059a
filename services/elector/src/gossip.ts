/**
 * What an elector needs of the gossip tier: a running member is one, and tests have one in memory.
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
