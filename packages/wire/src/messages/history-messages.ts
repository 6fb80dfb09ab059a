/** The past leaderships of an election (`GetHistory` in `elector.proto`). */
import { limits } from '@herald/core';
import { optionalTime } from './elector-messages.ts';
import { counter, detail, electionName, line, nodeId, revision, uint32 } from '../codec/fields.ts';
import { boxed, listOf, message, named, optional, type ValueOf } from '../codec/schema.ts';

export const historyRequest = message({ election: electionName });
export type HistoryRequest = ValueOf<typeof historyRequest>;

const leadershipEnd = message({
  /** A code such as `shutdown` or `vanished`. It is text, so that later versions can add codes. */
  cause: line(limits.nameBytesMax),
  /** The whole cause as one human-readable line. */
  summary: detail,
  /** The operator who asked for the end. */
  by: optional(line(limits.nameBytesMax), ''),
  /** The reason of a step-down, or the error that ended the leadership. May be empty. */
  detail,
  /** Set if the program of `herald run` has exited. */
  exitCode: named('exit', optional(boxed('code', uint32))),
  /** The leader stopped taking calls between these two times, which are equal if the time is known. */
  earliestMs: optionalTime,
  latestMs: counter,
  /** The time until a successor was elected, not until it served calls. Without a successor, this counts up to now. */
  gap: optional(message({ minMs: counter, maxMs: counter })),
  /** The part of the gap in which the leader refused calls, because its hand-over waited for work. */
  refusedMs: optionalTime,
  /** The work that its hand-over did not let finish, such as "a guarded call". */
  cut: optional(line(limits.nameBytesMax), ''),
});
export type LeadershipEnd = ValueOf<typeof leadershipEnd>;

/**
 * Times are in milliseconds since 1970, by the clock of the elector that recorded them. A fact that
 * is `undefined` is unknown.
 */
const listedLeadership = message({
  lineage: uint32,
  epoch: revision,
  leaderId: optional(nodeId, ''),
  beganMs: optionalTime,
  /** `undefined` while the leader's key is in etcd. */
  end: optional(leadershipEnd),
});
export type ListedLeadership = ValueOf<typeof listedLeadership>;

export const history = message({
  /** Newest last. */
  leaderships: listOf(listedLeadership, limits.leadershipsMax),
});
export type History = ValueOf<typeof history>;
