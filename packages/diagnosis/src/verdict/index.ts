/** The verdict on a cluster, which `herald status` and the web UI share. Start with `verdict.ts`. */
export { electionStates, electorState, nobody, standingsIn } from './cluster-state.ts';
export type {
  CandidacyState,
  CertificatesState,
  ClusterState,
  ElectionState,
  ElectorState,
  HeldExpiry,
  NewsState,
  OtherGroup,
} from './cluster-state.ts';
export { isOverdue } from './election-problems.ts';
export type { Report } from './leaderships.ts';
export { byId, membersState, standingOf } from './members.ts';
export type { MembersState } from './members.ts';
export { describeWaits, otherGroupNotes } from './notes.ts';
export type { Note, Subject } from './problem.ts';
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
export { answered, askElectors, silent, surveyCluster, withoutLongLost } from './survey.ts';
export type { AskedElector, ElectorAnswer } from './survey.ts';
export { countWarnings, headlineOf, isGateOpen, verdictOn } from './verdict.ts';
export type { Verdict } from './verdict.ts';
