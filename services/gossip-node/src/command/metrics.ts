/**
 * Metrics of any member, elector or node: known members, cost of links, refusals. The member counts itself, and a
 * scrape copies the values.
 */
import type { Member, MemberStats } from '@herald/member';
import { exposeCounts } from '@herald/program/http';
import { Gauge } from 'prom-client';
import type { Registry } from 'prom-client';

/** The parts of a member that answer at once. A scrape never asks other members. */
type MeasuredMember = Pick<Member, 'isIsolated' | 'memberCounts' | 'stats'>;

/** Adds the metrics. Their values are read at each scrape. */
export function exposeMember(registry: Registry, member: MeasuredMember): void {
  const registers = [registry];
  new Gauge({
    name: 'herald_members',
    help: 'Members that this one knows of, itself included, by state',
    labelNames: ['state'],
    registers,
    collect() {
      const { live, unreachable, left } = member.memberCounts();
      this.set({ state: 'live' }, live);
      this.set({ state: 'unreachable' }, unreachable);
      this.set({ state: 'left' }, left);
    },
  });
  new Gauge({
    name: 'herald_links',
    help: 'Links to other members, by direction',
    labelNames: ['direction'],
    registers,
    collect() {
      const { inbound, outbound } = member.stats().links;
      this.set({ direction: 'inbound' }, inbound);
      this.set({ direction: 'outbound' }, outbound);
    },
  });
  new Gauge({
    name: 'herald_isolated',
    help: '1 while this member knows of others and has no link to any',
    registers,
    collect() {
      this.set(Number(member.isIsolated()));
    },
  });
  new Gauge({
    name: 'herald_watches',
    help: 'Open client watches, one for each client and election',
    registers,
    collect() {
      this.set(member.stats().watchers);
    },
  });

  const addCounter = (
    name: string,
    help: string,
    label: string,
    read: (stats: MemberStats) => Readonly<Record<string, number>>,
  ): void => {
    exposeCounts(registry, { name: `herald_${name}_total`, help, label }, () =>
      read(member.stats()),
    );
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
