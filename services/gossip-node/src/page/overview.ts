/**
 * The present state for the page, in parts that are sent when they change. All readers share one update, and updates
 * are less frequent if they take long.
 */
import { formatVersion, type Address } from '@herald/core';
import type { AnsweringMember, Member } from '@herald/member';
import { leaderReply, type KnownLeader, type ServerEvent } from '@herald/program/http';
import { monotonicNowMs } from '@herald/program/clock';
import { groupConditions, type ConditionGroup, type MemberInfo } from '@herald/wire';
import { knownLeaderIn, type LeaderSource } from '../http/index.ts';
import type { ElectorReports } from './elector-reports.ts';
import type { Timeline } from './timeline.ts';

/**
 * The interval between updates. It grows if updates would take more than `cpuShareMax` of a core.
 */
export const updateEveryMs = 250;
const cpuShareMax = 0.02;

/** The whole state of one part. */
interface OverviewPart extends ServerEvent {
  readonly event: 'conditions' | 'elections' | 'electors' | 'jobs' | 'members' | 'timeline';
  /**
   * Changes whenever the part has to be sent again. The key stays the same if only the ages in the
   * part have changed.
   */
  readonly key: string;
}

export interface OverviewSource
  extends
    LeaderSource,
    Pick<AnsweringMember, 'members'>,
    Pick<Member, 'conditions' | 'liveElectors' | 'nodeId'> {
  nowMs(): number;
}

export class Overview {
  readonly #member: OverviewSource;
  readonly #timeline: Timeline;
  readonly #reports: ElectorReports | undefined;
  #parts: readonly OverviewPart[] = [];
  #nextUpdateMs = 0;

  constructor(member: OverviewSource, timeline: Timeline, reports?: ElectorReports) {
    this.#member = member;
    this.#timeline = timeline;
    this.#reports = reports;
  }

  parts(): readonly OverviewPart[] {
    const startMs = monotonicNowMs();
    if (startMs < this.#nextUpdateMs) return this.#parts;
    const all = this.#member.members().members;
    const members = all.map(memberFacts);
    const known = this.#member
      .elections()
      .flatMap((election) => knownLeaderIn(this.#member.answer(election)) ?? []);
    const timeline = this.#timeline.events(this.#member.nowMs());
    const isLeaderless = known.length === 0 || known.some(({ status }) => status !== 'current');
    this.#reports?.refresh(startMs, reachableElectors(all), isLeaderless);
    const electors = this.#reports?.electors ?? [];
    const jobs = this.#reports?.jobs ?? [];
    const conditions = groupConditions([
      ...this.#member.conditions.list().map((each) => ({ member: this.#member.nodeId, ...each })),
      ...(this.#reports?.conditions ?? []),
    ]).map(conditionFacts);
    this.#parts = [
      this.#elections(known),
      { event: 'conditions', data: conditions, key: JSON.stringify(conditions) },
      { event: 'electors', data: electors, key: JSON.stringify(electors) },
      { event: 'jobs', data: jobs, key: JSON.stringify(jobs) },
      { event: 'members', data: members, key: JSON.stringify(members) },
      { event: 'timeline', data: timeline, key: JSON.stringify(timeline) },
    ];
    const tookMs = monotonicNowMs() - startMs;
    // Allow the next update a little early, so that a reader that returns after one interval always
    // gets a fresh one.
    this.#nextUpdateMs = startMs + Math.max(updateEveryMs / 2, tookMs / cpuShareMax);
    return this.#parts;
  }

  #elections(known: readonly KnownLeader[]): OverviewPart {
    const nowMs = this.#member.nowMs();
    const data = known.map((each) => {
      const { election, version } = each.record;
      const reports = each.status === 'current' ? this.#reports : undefined;
      const { awaitsCheck, handOver, startedAtMs } =
        reports?.leadershipOf(election, version.epoch) ?? {};
      const ledForMs = startedAtMs === undefined ? undefined : monotonicNowMs() - startedAtMs;
      const seenForMs = nowMs - (this.#timeline.sinceMs(election) ?? nowMs);
      return {
        ...leaderReply(each),
        sinceMs: Math.max(0, Math.round(ledForMs ?? seenForMs)),
        isSinceKnown: ledForMs !== undefined || this.#timeline.isSinceKnown(election),
        unheardMs: this.#timeline.unheardMs(election, nowMs),
        handOver,
        ...(awaitsCheck === true && { awaitsCheck }),
      };
    });
    const key = known.map(({ record, status }) =>
      [record.election, formatVersion(record.version), status].join(' '),
    );
    const reported = JSON.stringify(
      data.map(({ awaitsCheck, handOver, isSinceKnown }) => [awaitsCheck, handOver, isSinceKnown]),
    );
    return { event: 'elections', data, key: key.join() + reported };
  }
}

export function reachableElectors(members: readonly MemberInfo[]): readonly Address[] {
  return members
    .filter(({ contact, facts }) => contact.role === 'elector' && standingOf(facts) === 'up')
    .map(({ contact }) => contact.address);
}

function conditionFacts(group: ConditionGroup): object {
  const { code, elections, members, otherTexts, remedy, severity, text } = group;
  return { code, severity, members, elections, text, remedy, otherTexts };
}

function memberFacts({ contact, facts, linked }: MemberInfo): object {
  const { nodeId: id, role, address } = contact;
  const zone = facts?.zone === '' ? undefined : facts?.zone;
  return { id, role, zone, address, standing: standingOf(facts), linked };
}

function standingOf(facts: MemberInfo['facts']): 'up' | 'suspected' | 'unreachable' | 'left' {
  if (facts?.status === 'left') return 'left';
  if (facts?.reachability === 'unreachable') return 'unreachable';
  return facts?.suspected === true ? 'suspected' : 'up';
}
