/**
 * Notices that etcd lost its history, and keeps the elector from leading until an operator has
 * raised the lineage. This module verifies the campaign's reads. The campaign writes only while the
 * mark (the key that identifies etcd's history) is unchanged.
 */
export { installationAfter, LineageTracker, replaceMark } from './tracker.ts';
export { judgeLineage, lineageMax, markKey, newInstallation, readMark } from './judge.ts';
export { raiseLineage } from './raise.ts';
export type { RaiseAnswer } from './raise.ts';
export { lineageAfter, stampAt, stampIn } from './stamp.ts';
export type { StateDisk } from './state-disk.ts';
