/** The counters of a member. */
import type { LeaderCounters, LinkView, MembershipCounters } from '@herald/core';
import type { Engine } from '@herald/core/engine';
import type { Admission } from './server/admission.ts';
import type { FrameCounts } from './links/frame-counter.ts';
import type { LinkStreams } from './links/link-streams.ts';
import type { RecordGate, RecordsRefused } from './links/record-gate.ts';
import { noGateRefusals, type Gatekeeper, type GateRefusals } from './tls/index.ts';
import type { Watchers } from './answers/watchers.ts';

export interface MemberStats extends FrameCounts {
  readonly links: { readonly inbound: number; readonly outbound: number; readonly eager: number };
  readonly watchers: number;
  /** Records without a trusted signature, by reason. */
  readonly recordsRefused: RecordsRefused;
  /** Connections and calls refused because of their certificate, by reason. */
  readonly certificateRefusals: GateRefusals;
  /** Connections refused because of the per-address limit or the total limit. */
  readonly connectionsRefused: number;
  /** How many links were refused or closed because a peer opened too many links or sent too many frames. */
  readonly peersLimited: number;
  /** How many frames with leader records were sent and received. */
  readonly pushes: Readonly<LeaderCounters>;
  /** How many membership updates were received and applied. */
  readonly membership: Readonly<MembershipCounters>;
}

interface CountingParts {
  readonly admission: Admission;
  readonly engine: Engine;
  readonly gatekeeper: Gatekeeper | undefined;
  readonly linkStreams: LinkStreams;
  readonly records: RecordGate;
  readonly watchers: Watchers;
}

export function collectStats(parts: CountingParts): MemberStats {
  const { admission, engine, gatekeeper, linkStreams, records, watchers } = parts;
  const { leaderCounters, membershipCounters } = engine;
  return {
    ...linkStreams.frames.counts,
    links: countLinks(engine.links()),
    watchers: watchers.size,
    recordsRefused: records.refused,
    certificateRefusals: gatekeeper?.refusals ?? noGateRefusals,
    connectionsRefused: admission.refused,
    peersLimited: linkStreams.peersLimited,
    pushes: { ...leaderCounters, pushesSent: { ...leaderCounters.pushesSent } },
    membership: { ...membershipCounters },
  };
}

function countLinks(links: readonly LinkView[]): MemberStats['links'] {
  const inbound = links.filter(({ direction }) => direction === 'inbound').length;
  const eager = links.filter((link) => link.eager).length;
  return { inbound, outbound: links.length - inbound, eager };
}
