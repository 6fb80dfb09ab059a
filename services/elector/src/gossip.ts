/** The part of a gossip member that an elector uses. `Member` and `StandaloneGossip` implement it. */
import type { Acceptance, Member, MemberObserver } from '@herald/member';

export interface Gossip extends Pick<
  Member,
  'nowMs' | 'publish' | 'leader' | 'answer' | 'introduce' | 'members' | 'signingKeyId'
> {
  /** @internal Returns the stored leader record. Unlike `leader()`, it never causes a record to be published. */
  held: Member['held'];
  /** @internal Returns the status and reachability of one member. */
  standing: Member['standing'];
  /** @internal Batches the records that are published in this event loop iteration. */
  expectRecords?(): void;
  /** @internal See `Member.setInstallation`. */
  setInstallation?(installation: number): void;
  /** Why the cluster refuses to let this member join. See `Member.refusal`. */
  readonly refusal?: string | undefined;
  readonly acceptance?: Pick<Acceptance, 'isAccepted' | 'onChange' | 'strangers'>;
  /** @internal Why no link is possible with the candidate at this address, if a handshake has shown that. */
  mismatchAt?(address: Member['address']): string | undefined;
  readonly observers: { add(observer: MemberObserver): void };
}
