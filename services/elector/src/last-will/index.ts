/** Revokes the leases of a crashed process, after ending its command. */
export { LastWill } from './last-will.ts';
export type { GuardedGroup, LastWillOptions } from './last-will.ts';
export { draftOf, isNotice, removeNotice, removeNotices, writeNotice } from './notice.ts';
export type { Notice } from './notice.ts';
export { forbiddenStopSignals, markingStep, ProcessSession } from './process-session.ts';
export { hasProc } from './process-table.ts';
export { killModes, stopSession } from './stop-session.ts';
export type { StopManner } from './stop-session.ts';
export { Sweeper } from './sweeper.ts';
