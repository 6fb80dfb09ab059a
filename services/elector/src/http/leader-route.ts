/**
 * `GET /leader`: answers 200 while this elector leads, and 503 otherwise. Load balancers and probes
 * look at that status (HAProxy's `httpchk`, a readiness probe of Kubernetes). If this elector does
 * not lead, the answer names the leader that it knows.
 *
 * Rule P9.9: A request with the header `herald-if-ready` gets 200 only once the leader can serve.
 * That is not the default, because a program may ask this route while it starts. It is no query,
 * because a program may serve the route itself and compare the URL.
 */
import { parseElectionName, type ElectionName, type NodeId } from '@herald/core';
import {
  addApiRoute,
  invalidRequest,
  leaderReply,
  noParameters,
  sendProblem,
  type HttpReply,
  type HttpRoutes,
} from '@herald/program/http';
import { parsedBy } from '@herald/program';
import { z } from 'zod';
import type { Candidacy } from '../candidacy.ts';
import { retryAfterMs } from '../term/retry-after.ts';
import type { Leadership } from '../term/leadership.ts';
import type { Gossip } from '../gossip.ts';

interface AskedElector {
  readonly id: NodeId;
  readonly elections: readonly AskedCandidacy[];
  readonly member: Pick<Gossip, 'answer'>;
  isHanging(election: ElectionName): boolean;
}

export type AskedCandidacy = Pick<
  Candidacy,
  'election' | 'currentLeadership' | 'profile' | 'state'
>;

export type IsReady = (leadership: Leadership) => boolean;

/**
 * Called right before a 200 goes to a service, which may then work for `leadingForMs`. A proxy's check begins no work.
 */
type OnPromise = (election: ElectionName) => void;

const leadingSchema = z.object({
  election: z.string(),
  electorId: z.string(),
  lineage: z.int().min(0),
  epoch: z
    .string()
    .regex(/^[0-9]{1,19}$/)
    .describe('In decimal. The fencing token is (lineage, epoch)'),
  leadingForMs: z
    .int()
    .min(0)
    .describe('How long its own deadline lets it lead without another renewal'),
});

const query = z.object({
  election: parsedBy(parseElectionName)
    .optional()
    .describe('Needed where the elector takes part in several'),
});

const headers = {
  'herald-if-ready':
    'With any value: answer 503 until the command of `herald run` has passed a check. ' +
    'No hand-over waits out the leadingForMs of such a request',
};

export function addLeaderRoute(
  routes: HttpRoutes,
  elector: AskedElector,
  isReady?: IsReady,
  onPromise?: OnPromise,
): void {
  addApiRoute(routes, {
    path: '/leader',
    summary: 'Whether this elector leads at this moment',
    params: noParameters,
    query,
    headers,
    answers: {
      200: { description: 'It leads, by its own deadline', schema: leadingSchema },
      ...invalidRequest,
      404: { description: 'It takes no part in this election' },
      503: {
        description:
          'It does not lead, is handing over, or is not ready; known is the leader it knows of',
        headers: {
          'retry-after': 'In seconds',
          'herald-handing-over': 'Present while its work in progress may still finish',
          'herald-unhealthy': 'Present while its service hangs',
        },
      },
    },
    handle: ({ query: { election } }, reply, request) => {
      const { elections } = elector;
      const [first, ...others] = elections;
      if (election === undefined && others.length > 0) {
        const names = elections.map((each) => each.election).join(', ');
        return sendProblem(reply, 400, 'invalid-request', `election: must be one of ${names}`);
      }
      const asked =
        election === undefined ? first : elections.find((each) => each.election === election);
      if (asked === undefined) {
        const detail = `this elector takes no part in election ${election ?? ''}`;
        return sendProblem(reply, 404, 'unknown-election', detail);
      }
      const isProxy = 'herald-if-ready' in request.headers;
      if (!isProxy && asked.currentLeadership() !== undefined) onPromise?.(asked.election);
      return answer(reply, elector, asked, isProxy ? isReady : undefined);
    },
  });
}

function answer(
  reply: HttpReply,
  elector: AskedElector,
  candidacy: AskedCandidacy,
  isReady: IsReady | undefined,
): HttpReply {
  const { election, state } = candidacy;
  const leadership = candidacy.currentLeadership();
  if (leadership === undefined) return refuse(reply, elector, candidacy);
  if (isReady?.(leadership) === false) {
    const detail = `this elector leads ${election}, but its command has not passed a check yet`;
    reply.header('retry-after', '1');
    return sendProblem(reply, 503, 'not-leading', detail, { election, state });
  }
  return reply.header('cache-control', 'no-store').send({
    election,
    electorId: elector.id,
    lineage: leadership.token.lineage,
    epoch: leadership.epoch.toString(),
    leadingForMs: Math.floor(leadership.leadingForMs()),
  });
}

function refuse(reply: HttpReply, elector: AskedElector, candidacy: AskedCandidacy): HttpReply {
  const { election, profile, state } = candidacy;
  const best = elector.member.answer(election);
  const waitMs = retryAfterMs(best, { id: elector.id, ttlMs: profile.ttlSeconds * 1_000 });
  const { carried, status, validForMs } = best;
  const known =
    carried === undefined || status === 'unknown'
      ? {}
      : { known: leaderReply({ ...carried, record: carried.sealed.record, status, validForMs }) };
  // The header is in seconds, and 0 would make callers retry in a tight loop.
  reply.header('retry-after', String(Math.max(1, Math.ceil(waitMs / 1_000))));
  // Tells a proxy not to close its connections yet, because calls are still finishing.
  if (state === 'leading') reply.header('herald-handing-over', 'true');
  // Tells a proxy to end the streams of a service that hangs, and so cannot end them itself.
  else if (elector.isHanging(election)) reply.header('herald-unhealthy', 'true');
  const detail =
    state === 'leading'
      ? `this elector is handing ${election} over: nothing new may begin`
      : `this elector does not lead ${election}: it is ${state}`;
  return sendProblem(reply, 503, 'not-leading', detail, { election, state, ...known });
}
