/** The part of a gossip member that an elector uses. `Member` and `StandaloneGossip` implement it. */
import type { Acceptance, Member, MemberObserver } from '@herald/member';

export interface Gossip extends Pick<
  Member,
  'nowMs' | 'publish' | 'leader' | 'answer' | 'introduce' | 'members' | 'signingKeyId'
> {
  /**
   * @internal See `Member.held`. The elector uses this internally, because `leader` can trigger publishing a record.
   */
  held: Member['held'];
  /** @internal See `Member.standing`. */
  standing: Member['standing'];
  /** @internal See `Member.expectRecords`. */
  expectRecords?(): void;
  /** See `Member.refusal`. */
  readonly refusal?: string | undefined;
  readonly acceptance?: Pick<Acceptance, 'isAccepted' | 'onChange' | 'strangers'>;
  readonly observers: { add(observer: MemberObserver): void };
}
