/** The verdict on a cluster, which `herald status` and the web UI share. Start with `verdict.ts`. */
export { electionState, electorState, nobody } from './cluster-state.ts';
export type {
  CandidacyState,
  CertificatesState,
  ClusterState,
  ElectionState,
  ElectorState,
  HeldExpiry,
  NewsState,
  OtherGroup,
  Overflow,
  WithoutNews,
} from './cluster-state.ts';
export { isOverdue } from './election-problems.ts';
export { settleLeaderships } from './leaderships.ts';
export type { Report, ReportedLeadership } from './leaderships.ts';
export { byId, membersState, standingOf } from './members.ts';
export type { MembersState } from './members.ts';
export { describeWaits, otherGroupNotes } from './notes.ts';
export type { Note } from './problem.ts';
export {
  adviseOnStateFolder,
  adviseOnUnheard,
  describeKnown,
  keyRemedies,
  ownIdRemedy,
  unjoined,
  unreachableLeaderAdvice,
} from './remedies.ts';
export type { KeyFailure } from './remedies.ts';
export { countWarnings, isGateOpen, verdictOn } from './verdict.ts';
export type { Verdict } from './verdict.ts';
