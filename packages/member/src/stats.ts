/** The counters of a member. */
import type { FrameCounts } from './links/frame-counter.ts';
import type { RecordsRefused } from './links/record-gate.ts';
import type { GateRefusals } from './tls/index.ts';

export interface MemberStats extends FrameCounts {
  readonly links: { readonly inbound: number; readonly outbound: number };
  readonly watchers: number;
  /** Records without a trusted signature, by reason. */
  readonly recordsRefused: RecordsRefused;
  /** Connections and calls refused because of their certificate, by reason. */
  readonly certificateRefusals: GateRefusals;
  /** Connections refused because of the per-address limit or the total limit. */
  readonly connectionsRefused: number;
  /** How many links were refused or closed because a peer opened too many links or sent too many frames. */
  readonly peersLimited: number;
}
