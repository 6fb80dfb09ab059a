/**
 * Finds the problems of a cluster and their remedies, for `herald status`, `top` and `doctor`. What a member can see by
 * itself is one of its conditions. The other checks compare the answers of several members. All are pure functions.
 */
import { expiredCertificates } from './certificate-problems.ts';
import type { ClusterState } from './cluster-state.ts';
import { conditionProblems } from './conditions.ts';
import {
  leaderless,
  ledTwice,
  membersBehind,
  overdueJobs,
  tooManyElections,
  withoutSuccessor,
} from './election-problems.ts';
import {
  alone,
  sharedAddresses,
  silentElectors,
  twins,
  unreachableMembers,
} from './member-problems.ts';
import type { Problem } from './problem.ts';
import { ledBesideRefusal, ledInTwoGroups } from './split-elections.ts';
import { strangeLeaders } from './strange-leaders.ts';

type ClusterCheck = (state: ClusterState, nowMs: number) => readonly Problem[];

/** The checks. Two leaders at once are the most urgent. After that, causes come before their consequences. */
export const judges = {
  ledInTwoGroups,
  ledTwice,
  ledBesideRefusal,
  strangeLeaders,
  alone,
  expiredCertificates,
  conditionProblems,
  tooManyElections,
  twins,
  sharedAddresses,
  silentElectors,
  leaderless,
  overdueJobs,
  withoutSuccessor,
  unreachableMembers,
  membersBehind,
} satisfies Readonly<Record<string, ClusterCheck>>;

export function problemsOf(state: ClusterState, nowMs: number): readonly Problem[] {
  return Object.values<ClusterCheck>(judges).flatMap((judge) => judge(state, nowMs));
}
