/**
 * Members and convergence over HTTP: the facts of ListMembers and Convergence. The answers name each field, so that a
 * field that is added to those messages is not published by accident.
 */
import type { ConvergenceAnswer, MemberInfo, MemberStanding } from '@herald/wire';
import {
  addApiRoute,
  invalidRequest,
  sendProblem,
  versionReply,
  versionSchema,
  type HttpRoutes,
} from '@herald/program/http';
import { MemberError, type AnsweringMember } from '@herald/member';
import { limits, type CensusEntry } from '@herald/core';
import { z } from 'zod';
import { electionPath, sendUnknownElection, switchParameter } from './parameters.ts';

/**
 * The default length of a list of members, which then takes about 500 kB. Callers that want a
 * longer list set `limit`.
 */
const membersDefault = 1_000;

const statuses = ['up', 'left'] as const;
const reachabilities = ['reachable', 'unreachable'] as const;
const roles = ['node', 'elector'] as const;

const memberSchema = z.object({
  nodeId: z.string(),
  generation: z.int().min(0),
  address: z.string(),
  role: z.enum(roles),
  self: z.boolean().describe('Whether this is the member that answers'),
  linked: z.boolean().describe('Whether the member that answers has a link to it'),
  roundTripMs: z.number().min(0).describe('0 when not linked or not measured'),
  inTree: z.boolean().describe('Whether the link is part of the tree that carries changes'),
  facts: z
    .object({
      status: z.enum(statuses),
      reachability: z.enum(reachabilities),
      suspected: z
        .boolean()
        .describe('Whether a member could not reach it, and it has not refuted that yet'),
      unreachableForMs: z.int().min(0).describe('Or gone; 0 while it is reachable'),
      zone: z.string(),
      build: z.string(),
      metadata: z.record(z.string(), z.string()),
    })
    .optional()
    .describe('The facts that the member has published, and its reachability'),
});

const membersQuery = z.strictObject({
  status: z.enum(statuses).optional(),
  reachability: z.enum(reachabilities).optional(),
  role: z.enum(roles).optional(),
  zone: z.string().optional(),
  limit: z.coerce
    .number()
    .int()
    .min(1)
    .max(limits.membersMax)
    .default(membersDefault)
    .describe('The maximum number of members to list; total counts all of them'),
});
type MembersQuery = z.output<typeof membersQuery>;

const censusEntrySchema = z.object({
  nodeId: z.string(),
  version: versionSchema.optional().describe('The newest change that it holds'),
  hops: z.int().min(0).describe('The number of links that the change crossed to reach it'),
  ageMs: z.number().min(0).describe('How old the change was when it arrived'),
  parent: z
    .string()
    .optional()
    .describe('The member that forwarded the change; absent for its publisher'),
  isLate: z
    .boolean()
    .optional()
    .describe('It started after the change, or heard of it only by a renewal'),
});

const convergenceSchema = z.object({
  election: z.string(),
  newest: versionSchema.describe('The newest change that this node knows'),
  counted: z.int().min(1).describe('Members that answered'),
  applied: z.int().min(0).describe('The number of those members that have the change'),
  live: z.int().min(1).describe('The number of members that this node considers alive'),
  behind: z
    .array(censusEntrySchema)
    .describe(`Members that do not have it, at most ${limits.censusBehindMax}`),
  entries: z.array(censusEntrySchema).describe('With details: all that answered'),
  nodeId: z.string().describe('Who answers'),
});

/** `?details` and `?details=true` mean the same. */
const convergenceQuery = z.strictObject({
  details: switchParameter.describe(
    'List every member, with the path by which the change reached it',
  ),
});

export function addMemberRoutes(
  routes: HttpRoutes,
  member: Pick<AnsweringMember, 'members' | 'convergence'>,
): void {
  addApiRoute(routes, {
    path: '/v1/members',
    summary: 'The members that this node knows',
    query: membersQuery,
    answers: {
      200: {
        description: 'Members that left are listed for an hour',
        schema: z.object({
          cluster: z.string(),
          total: z.int().min(0).describe('The number of members that match the filters'),
          members: z.array(memberSchema),
        }),
      },
      ...invalidRequest,
    },
    handle: ({ query }, reply) => {
      const { cluster, members } = member.members();
      const chosen = members.filter((info) => matches(info, query));
      return reply.send({
        cluster,
        total: chosen.length,
        members: chosen.slice(0, query.limit).map(memberFacts),
      });
    },
  });
  addApiRoute(routes, {
    path: '/v1/elections/:election/convergence',
    summary: 'Asks all members whether they have applied the newest change',
    params: electionPath,
    query: convergenceQuery,
    answers: {
      200: {
        description:
          'Takes milliseconds, or 5 s if a member does not answer. Callers share an answer for 1 s',
        schema: convergenceSchema,
      },
      ...invalidRequest,
      404: { description: 'The election is unknown' },
      503: { description: 'Too many elections are being counted, or this node is stopping' },
    },
    handle: async ({ params, query }, reply) => {
      const details = query.details !== undefined;
      const answer = await member.convergence(params.election, { details }).catch(asRefusal);
      if (answer instanceof MemberError) {
        return sendProblem(reply.header('retry-after', '1'), 503, undefined, answer.message);
      }
      if (answer.newest === undefined) return sendUnknownElection(reply, params.election);
      return reply.send(convergenceFacts(answer));
    },
  });
}

function asRefusal(error: unknown): MemberError {
  if (error instanceof MemberError) return error;
  throw error;
}

/**
 * A filter on a published fact, such as the zone, excludes members that have not published their
 * facts.
 */
function matches({ contact, facts }: MemberInfo, query: MembersQuery): boolean {
  const { status, reachability, role, zone } = query;
  return (
    (role === undefined || contact.role === role) &&
    (status === undefined || facts?.status === status) &&
    (reachability === undefined || facts?.reachability === reachability) &&
    (zone === undefined || facts?.zone === zone)
  );
}

function memberFacts({ contact, facts, inTree, linked, roundTripMs, self }: MemberInfo): object {
  const { address, generation, nodeId, role } = contact;
  return {
    nodeId,
    generation,
    address,
    role,
    linked,
    self,
    roundTripMs,
    inTree,
    facts: facts && standingFacts(facts),
  };
}

function standingFacts(facts: MemberStanding): object {
  const { build, metadata, reachability, status, suspected, zone } = facts;
  const unreachableForMs = Math.floor(facts.unreachableForMs);
  return { status, reachability, suspected, unreachableForMs, zone, build, metadata };
}

function convergenceFacts(answer: ConvergenceAnswer): object {
  const { applied, behind, counted, election, entries, live, newest, nodeId } = answer;
  return {
    election,
    counted,
    applied,
    behind: behind.map(entryFacts),
    entries: entries.map(entryFacts),
    newest: newest && versionReply(newest),
    live,
    nodeId,
  };
}

function entryFacts({ ageMs, hops, isLate, nodeId, parent, version }: CensusEntry): object {
  return { nodeId, version: version && versionReply(version), hops, ageMs, parent, isLate };
}
