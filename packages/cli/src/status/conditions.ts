/** Turns the conditions that members report into problems and notes. A code needs no entry here to be shown. */
import { visibleText } from '@herald/program';
import {
  groupConditions,
  type ConditionCode,
  type ConditionGroup,
  type MemberCondition,
  type Severity,
} from '@herald/wire';
import { listNames } from '../output.ts';
import { isReportedAsCertificate } from './certificate-problems.ts';
import type { CandidacyState, ClusterState, ElectorState } from './cluster-state.ts';
import type { Note, Problem } from './problem.ts';

export function conditionProblems(state: ClusterState, nowMs: number): readonly Problem[] {
  return groupsOf(state, 'problem', nowMs).map((group) => describe(group, state));
}

export function conditionNotes(state: ClusterState, nowMs: number): readonly Note[] {
  return (['info', 'warning'] as const).flatMap((severity) =>
    groupsOf(state, severity, nowMs).map((group) => {
      const { problem, remedy } = describe(group, state);
      return { severity, text: `${problem}; ${remedy}`, code: group.code };
    }),
  );
}

/** An outage of etcd, for one, affects all electors in all elections. So these get one line, which names no election. */
const withOneCause: ReadonlySet<string> = new Set<ConditionCode>([
  'CHECK_NOT_STARTED',
  'CHECKS_PORT_ONLY',
  'CLUSTER_REFUSES',
  'ETCD_FULL',
  'ETCD_REFUSED',
  'ETCD_UNREACHABLE',
  'HISTORY_LOST',
]);

/** The released sentences are about one elector. If more than these have such a condition, they share a line. */
const ownLinesMax = 3;

function groupsOf(
  state: ClusterState,
  severity: Severity,
  nowMs: number,
): readonly ConditionGroup[] {
  const shown = state.conditions.filter(
    (each) => each.severity === severity && !isReportedAsCertificate(each, state, nowMs),
  );
  const holders = new Map<string, Set<string>>();
  for (const { code, member } of shown) {
    if (releasedWordings.has(code)) holders.set(code, (holders.get(code) ?? new Set()).add(member));
  }
  const hasOwnLine = ({ code }: MemberCondition): boolean =>
    (holders.get(code)?.size ?? Infinity) <= ownLinesMax;
  const [own, shared] = [shown.filter(hasOwnLine), shown.filter((each) => !hasOwnLine(each))];
  return [
    ...[...new Set(own.map(({ member }) => member))].flatMap((id) =>
      groupConditions(own.filter(({ member }) => member === id)),
    ),
    ...groupConditions(shared, (code) => withOneCause.has(code)),
  ];
}

interface Line {
  readonly id: string;
  readonly elections: string;
  readonly text: string;
  readonly elector: ElectorState;
  /** The elector's state in the first of the elections. */
  readonly candidacy: CandidacyState | undefined;
}

/** The sentences that earlier releases printed for these codes, and that scripts may look for. */
const releasedWordings = new Map<string, (line: Line) => Partial<Problem>>(
  Object.entries({
    UNHEALTHY: ({ elections, id, text }) => ({
      problem: `${id} cannot lead ${elections}: ${text}`,
    }),
    CRASH_LOOP: ({ candidacy, elections, id, text }) => ({
      problem:
        candidacy?.state === 'leading' || candidacy?.state === 'waiting'
          ? `${id} stands for ${elections}, but ${text}`
          : `${id} cannot lead ${elections}: ${text}`,
    }),
    JOB_BLOCKED: ({ elections, id, text }) => ({
      problem: `${id} runs no job in ${elections}: ${text}`,
    }),
    TWIN: ({ elector, id, text }) => ({ problem: `${id} at ${elector.address}: ${text}` }),
    LEADER_IDLE: ({ candidacy, elections, id, text }) => ({
      problem: `${id} leads ${elections}, but might not be working: ${candidacy?.idleBecause ?? text}`,
    }),
    NO_LAST_WILL: ({ elector, id, text }) => ({
      problem: `${id} has no last will (${elector.noLastWillBecause ?? text})`,
      remedy:
        'if it is killed, a successor has to wait for its lease, and a command of herald run ' +
        "keeps running beside the successor's. Remove the cause, and restart the elector if this note stays",
    }),
  } satisfies Partial<Record<ConditionCode, (line: Line) => Partial<Problem>>>),
);

function describe(group: ConditionGroup, { electors }: ClusterState): Problem {
  const { code, members, otherTexts, text } = group;
  const [election] = group.elections;
  const elector = electors.find(({ electorId }) => electorId === members[0]);
  const candidacy = elector?.elections.find((each) => each.election === election);
  const [ids, elections] = [listNames(members), listNames(group.elections)];
  const where = election === undefined || withOneCause.has(code) ? '' : ` in ${elections}`;
  const usual = {
    problem: `${ids}${where}: ${text}`,
    remedy: group.remedy
      .replaceAll(/(?<= )ADDRESS\b/g, (word) => elector?.address ?? word)
      .replaceAll(/(?<= )ELECTION\b/g, (word) => election ?? word),
  };
  const line = elector && { id: ids, elections, text, elector, candidacy };
  const released = line && members.length === 1 ? releasedWordings.get(code)?.(line) : undefined;
  const { problem, remedy } = { ...usual, ...released };
  const more = otherTexts === 0 ? '' : ` (and ${otherTexts} similar reports)`;
  return { problem: visibleText(`${problem}${more}`), remedy: visibleText(remedy) };
}
