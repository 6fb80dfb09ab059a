/**
 * The present state for the page, in parts that are sent when they change. All readers share one update, and updates
 * are less frequent if they take long.
 */
import { formatVersion, type Address } from '@herald/core';
import type { AnsweringMember, Member } from '@herald/member';
import { leaderReply, type ServerEvent } from '@herald/program/http';
import type { MemberInfo } from '@herald/wire';
import { monotonicNowMs, timeOfDayMs } from '@herald/wire/clock';
import { knownLeaderIn, type LeaderSource } from '../http/index.ts';
import type { ClusterWatch, Look } from './cluster-watch.ts';
import { noVerdict, pageVerdictOn, type PageVerdict } from './page-verdict.ts';
import type { Timeline } from './timeline.ts';

/**
 * The interval between updates. It grows if updates would take more than `cpuShareMax` of a core.
 */
export const updateEveryMs = 250;
const cpuShareMax = 0.02;

interface OverviewPart extends ServerEvent {
  readonly event: 'elections' | 'members' | 'reports' | 'timeline' | 'verdict';
  /**
   * Changes whenever the part has to be sent again. The key stays the same if only the ages in the
   * part have changed.
   */
  readonly key: string;
}

export interface OverviewSource
  extends LeaderSource, Pick<AnsweringMember, 'members'>, Pick<Member, 'liveElectors'> {
  nowMs(): number;
}

export class Overview {
  readonly #member: OverviewSource;
  readonly #timeline: Timeline;
  readonly #watch: ClusterWatch | undefined;
  #parts: readonly OverviewPart[] = [];
  #nextUpdateMs = 0;
  #judged: { readonly look: Look | undefined; readonly parts: readonly OverviewPart[] } | undefined;
  #electionsByElector = new Map<string, readonly string[]>();

  constructor(member: OverviewSource, timeline: Timeline, watch?: ClusterWatch) {
    this.#member = member;
    this.#timeline = timeline;
    this.#watch = watch;
  }

  parts(): readonly OverviewPart[] {
    const look = this.#watch?.current(monotonicNowMs());
    if (this.#judged === undefined || this.#judged.look !== look) {
      const { reports, verdict } = this.#judge(look);
      this.#judged = { look, parts: [partOf('verdict', verdict), partOf('reports', reports)] };
    }
    const startMs = monotonicNowMs();
    if (startMs >= this.#nextUpdateMs) {
      this.#parts = [
        this.#elections(look),
        partOf('members', this.#member.members().members.map(memberFacts)),
        partOf('timeline', this.#timeline.events(this.#member.nowMs())),
      ];
      const tookMs = monotonicNowMs() - startMs;
      // Allow the next update a little early, so that a reader that returns after one interval always
      // gets a fresh one.
      this.#nextUpdateMs = startMs + Math.max(updateEveryMs / 2, tookMs / cpuShareMax);
    }
    return [...this.#judged.parts, ...this.#parts];
  }

  #judge(look: Look | undefined): PageVerdict {
    if (this.#watch === undefined)
      return noVerdict(
        'This member does not ask the electors, so it cannot tell whether all is well.',
      );
    if (look === undefined) return noVerdict('Asking the electors …');
    this.#electionsByElector = new Map(
      look.state.electors.map(({ elections, electorId: id, silence }) => [
        id,
        silence === undefined
          ? elections.map(({ election }) => election)
          : (this.#electionsByElector.get(id) ?? []),
      ]),
    );
    const electionsOf = (id: string): readonly string[] => this.#electionsByElector.get(id) ?? [];
    return pageVerdictOn(look.state, electionsOf, timeOfDayMs());
  }

  #elections(look: Look | undefined): OverviewPart {
    const nowMs = this.#member.nowMs();
    const known = this.#member
      .elections()
      .flatMap((election) => knownLeaderIn(this.#member.answer(election)) ?? []);
    const states = new Map(look?.state.elections.map((each) => [each.election, each]));
    const data = known.map((each) => {
      const { election, version } = each.record;
      const { epoch, ledForMs } = states.get(election) ?? {};
      const isTold = look && each.status === 'current' && epoch === version.epoch && ledForMs;
      const sinceMs = isTold
        ? ledForMs + monotonicNowMs() - look.atMs
        : nowMs - (this.#timeline.sinceMs(election) ?? nowMs);
      return {
        ...leaderReply(each),
        sinceMs: Math.max(0, Math.round(sinceMs)),
        isSinceKnown: Boolean(isTold) || this.#timeline.isSinceKnown(election),
        unheardMs: this.#timeline.unheardMs(election, nowMs),
      };
    });
    const key = data.map(({ election, isSinceKnown, status, version }) =>
      [election, formatVersion(version), status, isSinceKnown].join(' '),
    );
    return { event: 'elections', data, key: key.join() };
  }
}

function partOf(event: OverviewPart['event'], data: unknown): OverviewPart {
  return { event, data, key: JSON.stringify(data) };
}

export function reachableElectors(members: readonly MemberInfo[]): readonly Address[] {
  return members
    .filter(({ contact, facts }) => contact.role === 'elector' && standingOf(facts) === 'up')
    .map(({ contact }) => contact.address);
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
