/** The state that all parts of one member share. */
import type { Lateness } from './lateness.ts';
import type { LinkTable } from './links/links.ts';
import type { OwnMember } from './members/own.ts';
import type { MemberTable } from './members/table.ts';
import type { Outbox } from './outbox.ts';
import type { Random } from './random.ts';
import type { EngineTuning } from './tuning.ts';

export interface MemberContext {
  readonly own: OwnMember;
  readonly links: LinkTable;
  readonly members: MemberTable;
  readonly lateness: Lateness;
  readonly tuning: EngineTuning;
  readonly random: Random;
  readonly outbox: Outbox;
}
