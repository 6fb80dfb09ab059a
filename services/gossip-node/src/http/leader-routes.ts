/**
 * The HTTP routes that name leaders. If callers must not act on an answer, the answer has an error
 * status, and its problem details include the last known leader.
 *
 * Rule P9.1: Status 200 means that the named leader's record has not expired. An elector's `/leader` is 200 only while
 * it leads.
 */
import type { ElectionName } from '@herald/core';
import {
  addApiRoute,
  cacheHeaders,
  invalidRequest,
  leaderReply,
  leaderReplySchema,
  matchesTag,
  sendProblem,
  versionText,
  type HttpReply,
  type HttpRoutes,
  type KnownLeader,
  type ProblemKind,
} from '@herald/program/http';
import type { AnsweringMember } from '@herald/member';
import type { LeaderAnswer } from '@herald/wire';
import { z } from 'zod';
import { electionPath, sendUnknownElection } from './parameters.ts';

/**
 * One second is the shortest delay that `Retry-After` can state. It fits, because a change arrives
 * within milliseconds, and a failover takes seconds.
 */
const retryAfterSeconds = '1';

export interface LeaderSource extends Pick<AnsweringMember, 'answer'> {
  elections(): readonly ElectionName[];
}

const leaderQuery = z.strictObject({
  redirect: z
    .enum(['', 'http', 'https'])
    .optional()
    .describe('Redirect to the leader with 307, and use this scheme if its address is host:port'),
  minVersion: versionText
    .optional()
    .describe('The newest version that the caller knows, lineage.epoch.sequence.renewal'),
});

export function addLeaderRoutes(routes: HttpRoutes, member: LeaderSource): void {
  addApiRoute(routes, {
    path: '/v1/elections',
    summary: 'Every election that this node has heard of, and who leads it',
    query: z.strictObject({}),
    answers: {
      200: {
        description: 'Includes elections without a leader',
        schema: z.object({ elections: z.array(leaderReplySchema) }),
      },
      ...invalidRequest,
    },
    handle: (_asked, reply) => {
      const known = member.elections().map((election) => knownLeaderIn(member.answer(election)));
      const elections = known.filter((each) => each !== undefined).map(leaderReply);
      return reply.send({ elections });
    },
  });
  addApiRoute(routes, {
    path: '/v1/elections/:election/leader',
    summary: 'Who leads an election',
    params: electionPath,
    query: leaderQuery,
    answers: {
      200: {
        description: 'A leader whose lease may still be valid',
        schema: leaderReplySchema,
        headers: {
          age: 'How long ago the record was issued, in seconds',
          etag: 'Its version',
        },
      },
      304: { description: 'If-None-Match names this version', schema: null },
      307: { description: 'To the leader, when asked to redirect', schema: null },
      ...invalidRequest,
      404: { description: 'The election is unknown' },
      409: { description: "The leader's address is no place to redirect to" },
      503: {
        description: 'Nobody leads, the claim has expired, or this node is behind its caller',
        headers: { 'retry-after': 'In seconds' },
      },
    },
    handle: ({ params, query }, reply, request) => {
      const answer = member.answer(params.election, query.minVersion);
      const known = knownLeaderIn(answer);
      if (answer.behind) return sendUnusable(reply, 'behind', params.election, answer, known);
      if (known === undefined) return sendUnknownElection(reply, params.election);
      if (known.status !== 'current') {
        return sendUnusable(reply, known.status, params.election, answer, known);
      }
      if (query.redirect !== undefined) return redirect(reply, known, query.redirect);
      const headers = cacheHeaders(known);
      const isKnown = matchesTag(request.headers['if-none-match'], headers['etag'] ?? '');
      reply.headers(headers);
      return isKnown ? reply.code(304).send() : reply.send(leaderReply(known));
    },
  });
}

export function knownLeaderIn(answer: LeaderAnswer): KnownLeader | undefined {
  const { carried, status, validForMs } = answer;
  if (carried === undefined || status === 'unknown') return undefined;
  const { sealed, ageMs, hops } = carried;
  return { record: sealed.record, status, ageMs, validForMs, hops };
}

const explanations = {
  behind: 'this node holds an older version than its caller knows; it is asking others now',
  expired: 'the leader has not renewed its lease in time',
  vacant: 'nobody leads',
} as const satisfies Partial<Record<ProblemKind, string>>;
const heldByUnknown =
  "a candidate that is not Herald's holds the election, and the electors do not name it";

function sendUnusable(
  reply: HttpReply,
  kind: keyof typeof explanations,
  election: ElectionName,
  answer: LeaderAnswer,
  known: KnownLeader | undefined,
): HttpReply {
  reply.header('retry-after', retryAfterSeconds);
  const facts = known && leaderReply(known);
  const isWithheld = kind === 'vacant' && facts?.unknownHolder === true;
  return sendProblem(reply, 503, kind, isWithheld ? heldByUnknown : explanations[kind], {
    election,
    ...(facts === undefined ? {} : { known: facts }),
    ...(answer.ask.length === 0 ? {} : { ask: answer.ask }),
  });
}

function redirect(reply: HttpReply, known: KnownLeader, scheme: '' | 'http' | 'https'): HttpReply {
  const address = known.record.kind === 'leader' ? known.record.leader.address : '';
  const target = redirectTarget(address, scheme === '' ? 'http' : scheme);
  if (target === undefined) {
    const detail = "the leader's address is neither host:port nor an http or https URL";
    return sendProblem(reply, 409, 'no-redirect', detail, { known: leaderReply(known) });
  }
  return reply.code(307).headers({ location: target }).send();
}

/**
 * The URL to which browsers and proxies are redirected. Each candidate chooses its own address, so
 * only `host:port` and http(s) URLs without a password are accepted.
 */
export function redirectTarget(address: string, scheme: 'http' | 'https'): string | undefined {
  const isHostAndPort = /^[^/]+:[1-9][0-9]*$/.test(address);
  const url = URL.parse(isHostAndPort ? `${scheme}://${address}/` : address);
  if (url === null) return undefined;
  const { protocol, username, password, href } = url;
  return /^https?:$/.test(protocol) && username === '' && password === '' ? href : undefined;
}
