/**
 * Metrics shared by electors and nodes: known members, link traffic and refusals. The member keeps the counters, and
 * each scrape reads them.
 */
import type { Member } from '../member.ts';
import type { MemberStats } from '../stats.ts';
import { samplesOf, type Metrics } from './metrics.ts';

/** These methods read only local state, so a scrape never sends requests to other members. */
type MeasuredMember = Pick<Member, 'conditions' | 'isIsolated' | 'memberCounts' | 'stats'>;

/** Adds the metrics. Their values are read at each scrape. */
export function exposeMember(metrics: Metrics, member: MeasuredMember): void {
  metrics.gauge('herald_members', 'Known members, including this one, by state', () => {
    const { live, unreachable, left } = member.memberCounts();
    return samplesOf('state', { live, unreachable, left });
  });
  metrics.gauge('herald_links', 'Links to other members, by direction', () => {
    const { inbound, outbound } = member.stats().links;
    return samplesOf('direction', { inbound, outbound });
  });
  metrics.gauge(
    'herald_isolated',
    '1 while this member knows other members but has no link to any',
    () => [{ value: Number(member.isIsolated()) }],
  );
  metrics.gauge(
    'herald_condition',
    '1 for each current condition of this member; "herald status" has the details',
    () => {
      const byCode = new Map(member.conditions.list().map((each) => [each.code, each.severity]));
      return Array.from(byCode, ([code, severity]) => ({ labels: { code, severity }, value: 1 }));
    },
  );
  metrics.gauge('herald_watches', 'Open client watches, one for each client and election', () => [
    { value: member.stats().watchers },
  ]);

  const addCounter = (
    name: string,
    help: string,
    label: string,
    read: (stats: MemberStats) => Readonly<Record<string, number>>,
  ): void => {
    metrics.counter(`herald_${name}_total`, help, () => samplesOf(label, read(member.stats())));
  };
  addCounter(
    'frames',
    'Gossip frames sent and received',
    'direction',
    ({ framesReceived, framesSent }) => ({
      received: framesReceived,
      sent: framesSent,
    }),
  );
  addCounter(
    'frame_bytes',
    'Bytes of gossip frames, without HTTP/2 overhead',
    'direction',
    (stats) => ({
      received: stats.bytesReceived,
      sent: stats.bytesSent,
    }),
  );
  addCounter('frames_refused', 'Gossip frames that were rejected', 'reason', (stats) => ({
    malformed: stats.framesMalformed,
    unknown: stats.framesUnknown,
  }));
  addCounter(
    'turned_away',
    'Connections and calls rejected for a missing or wrong certificate',
    'reason',
    (stats) => {
      return stats.certificateRefusals;
    },
  );
  addCounter(
    'records_refused',
    'Leader records rejected because no trusted key has signed them',
    'reason',
    (stats) => {
      return stats.recordsRefused;
    },
  );
  addCounter(
    'peers_limited',
    'Connections and links refused or closed because a peer exceeded a limit',
    'what',
    (stats) => ({
      connections: stats.connectionsRefused,
      links: stats.peersLimited,
    }),
  );
}
