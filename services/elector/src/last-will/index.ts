/** Revokes the leases of a crashed process, after ending its command. */
export { LastWill } from './last-will.ts';
export type { GuardedGroup } from './last-will.ts';
export { draftOf, isNotice, removeNotice, removeNotices, writeNotice } from './notice.ts';
export type { Notice } from './notice.ts';
export { killModes, ProcessSession, forbiddenStopSignals } from './process-session.ts';
export type { KillMode } from './process-session.ts';
