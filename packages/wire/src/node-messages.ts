/** What clients ask a gossip member, and its answers (`node.proto`). */
import { limits } from '@herald/core';
import type { Address } from '@herald/core';
import { wireBounds } from './bounds.ts';
import {
  address,
  asIs,
  bool,
  choice,
  clusterName,
  electionName,
  invalid,
  cappedNumber,
  nodeId,
  uint32,
} from './fields.ts';
import { censusEntry, contact, memberFacts, memberStatus } from './gossip-messages.ts';
import { carriedRecord, version } from './record-messages.ts';
import { converted, listOf, message, named, optional, sparse } from './schema.ts';
import type { Field, ValueOf } from './schema.ts';

export const getLeaderRequest = message({
  election: electionName,
  /** The newest version the caller knows; a member that holds an older one answers `behind`. */
  minVersion: optional(version),
});
export type GetLeaderRequest = ValueOf<typeof getLeaderRequest>;

export const watchLeaderRequest = message({
  election: electionName,
  minVersion: optional(version),
  /** Also send an answer for every renewal, and after a second without one the same again. */
  includeRenewals: bool,
});
export type WatchLeaderRequest = ValueOf<typeof watchLeaderRequest>;

/** Which kind of record an answer has, by its status. */
const kindFor = {
  /** A leader whose lease can still live. */
  current: 'leader',
  /** The last leader known, whose record has expired. */
  expired: 'leader',
  /** The newest record says that nobody leads. */
  vacant: 'vacancy',
  /** The member has never heard of the election. */
  unknown: 'none',
} as const;

export const leaderAnswer = message(
  {
    status: choice(['current', 'expired', 'vacant', 'unknown']),
    /** `undefined` exactly when `status` is `unknown`. */
    carried: named('record', optional(carriedRecord)),
    /** Milliseconds for which the claim can still be true; 0 unless `current`. */
    validForMs: cappedNumber(limits.validityMsMax),
    /** The caller knows a newer version; this member is pulling it. */
    behind: bool,
    /** Members to ask instead, best first; only when `behind`. */
    ask: listOf(address, limits.contactsPerFrameMax),
    /** Who answers. */
    nodeId,
    /** When, by its own clock (`timestamp`): what an answer of a watch takes above the quickest, it has waited. */
    sentAtMs: asIs<number>(),
  },
  // A reader that acts on the status must find the record that the status speaks of.
  ({ status, carried, validForMs }) => {
    const found = carried?.sealed.record.kind ?? 'none';
    if (found !== kindFor[status]) {
      const rule = `must be of kind ${kindFor[status]} when the status is ${status}, got ${found}`;
      throw invalid(rule, 'record');
    }
    if (status !== 'current' && validForMs !== 0) {
      throw invalid(`must be 0 when the status is ${status}, got ${validForMs}`, 'valid_for_ms');
    }
  },
);
export type LeaderAnswer = ValueOf<typeof leaderAnswer>;

/** The id of the last member on a page. */
const pageToken: Field<string> = { ...nodeId, write: (token) => token };

/** Protobuf does not tell an empty list from none. */
const addressesToCheck = converted<readonly Address[] | undefined, readonly Address[]>(
  listOf(address, wireBounds.addressesToCheckMax),
  (addresses = []) => addresses,
  (addresses) => (addresses.length > 0 ? addresses : undefined),
);

/** Asks for one page of the members, in the order of their ids, or for a sample of them. */
export const listMembersRequest = sparse(
  message({
    /** Members in the answer at the most; the member that answers decides when absent, and may send fewer. */
    pageSize: optional(uint32, 0),
    /** `nextPageToken` of the page before; absent for the first. */
    pageToken: optional(pageToken, ''),
    /** Asks for a sample with up to this many reachable nodes instead of a page. Older members send a page. */
    sampleSize: optional(uint32, 0),
    /** The members at these addresses are in the sample too, reachable or not. At most 64. */
    addresses: addressesToCheck,
  }),
);
export type ListMembersRequest = ValueOf<typeof listMembersRequest>;

const facts = message({
  status: memberStatus,
  reachability: choice(['reachable', 'unreachable']),
  /** Another member could not reach it, and it has not refuted that yet. */
  suspected: bool,
  /** For how long it has been unreachable or gone, in milliseconds; 0 while it is reachable. */
  unreachableForMs: cappedNumber(Number.MAX_SAFE_INTEGER),
  ...memberFacts,
});
export type MemberStanding = ValueOf<typeof facts>;

const memberInfo = sparse(
  message({
    contact,
    /** The member that answers holds a link to it now. */
    linked: bool,
    /** It is the member that answers. */
    self: bool,
    /** Smoothed round trip of the link in milliseconds, a minute at the most; 0 when not linked or not measured. */
    roundTripMs: cappedNumber(60_000),
    /** The link is of the tree that changes travel; over others they come later, if they are still missing. */
    inTree: bool,
    /** Its own facts and its standing; absent for a contact of which no more is known. */
    facts: optional(facts),
  }),
);
export type MemberInfo = ValueOf<typeof memberInfo>;

export const memberList = sparse(
  message({
    cluster: clusterName,
    members: listOf(memberInfo, limits.membersMax),
    /** Asks for the next page; absent on the last one. */
    nextPageToken: optional(pageToken, ''),
  }),
);
export type MemberList = ValueOf<typeof memberList>;

export const convergenceRequest = sparse(
  message({
    election: electionName,
    /** Name each member, with how the change came to it: the tree that it travelled. Default: false. */
    details: optional(bool),
  }),
);
export type ConvergenceRequest = ValueOf<typeof convergenceRequest>;

/** Who holds the newest change of an election, counted along the tree at the moment of the question. */
export const convergenceAnswer = message(
  {
    election: electionName,
    /** The newest change that the answering member holds; undefined when it does not know the election. */
    newest: optional(version),
    /** Members that answered, and those of them that hold it. */
    counted: uint32,
    applied: uint32,
    /** Live members as the answering member knows them: who did not answer is missing from `counted`. */
    live: uint32,
    /** Some of those that answered and are behind, `limits.censusBehindMax` at most. */
    behind: listOf(censusEntry, limits.censusBehindMax),
    /** All that answered, when details were asked for; otherwise empty. */
    entries: listOf(censusEntry, limits.membersMax),
    /** Who answers. */
    nodeId,
  },
  ({ applied, counted }) => {
    if (applied > counted)
      throw invalid(`must not be above counted, got ${applied} of ${counted}`, 'applied');
  },
);
export type ConvergenceAnswer = ValueOf<typeof convergenceAnswer>;
