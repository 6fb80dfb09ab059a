/** The history of the election that a page shows. It is not part of the stream, because each reader chooses its own. */
import type { ElectionName } from '@herald/core';
import { addApiRoute, invalidRequest, type HttpRoutes } from '@herald/program/http';
import { z } from 'zod';
import { electionPath, knownLeaderIn, sendUnknownElection } from '../http/index.ts';
import type { AskElector } from './ask-elector.ts';
import type { ClusterWatch } from './cluster-watch.ts';
import { Histories, type HistorySource, type KnownHistory } from './histories.ts';
import { reachableElectors, type OverviewSource } from './overview.ts';

const endSchema = z.object({
  cause: z.string(),
  summary: z.string().describe('The whole cause as one line of plain text'),
  earliestMs: z.number().optional(),
  latestMs: z.number(),
  gap: z
    .object({ minMs: z.number(), maxMs: z.number() })
    .optional()
    .describe('For how long the election then had no leader'),
});

const historySchema = z.object({
  election: z.string(),
  leaderships: z
    .array(
      z.object({
        lineage: z.int().min(0),
        epoch: z.string(),
        leaderId: z.string().optional(),
        beganMs: z.number().optional(),
        end: endSchema.optional(),
      }),
    )
    .describe('Newest last. Times are in milliseconds since 1970, and absent if unknown'),
  problem: z.string().optional().describe('Why the list may be out of date or empty'),
});

const cannotAsk: KnownHistory = { leaderships: [], problem: 'this node does not ask electors' };

export function addHistoryRoute(
  routes: HttpRoutes,
  member: OverviewSource,
  ask: AskElector | undefined,
  watch: ClusterWatch | undefined,
): void {
  const histories = ask && new Histories(sourceOf(member), ask);
  // After a restart of all members, an election without a leader has no record. Only its electors know of it.
  const isKnown = (election: ElectionName): boolean =>
    member.answer(election).carried !== undefined ||
    watch?.last?.state.elections.some((each) => each.election === election) === true;
  addApiRoute(routes, {
    path: '/v1/elections/:election/history',
    summary: 'The last leaderships and why they ended, as the web UI shows them',
    params: electionPath,
    query: z.strictObject({}),
    answers: {
      200: {
        description: 'Callers share an answer until the leader changes, for up to 30 s',
        schema: historySchema,
      },
      ...invalidRequest,
      404: { description: 'The election is unknown' },
    },
    handle: async ({ params: { election } }, reply) => {
      if (!isKnown(election)) return sendUnknownElection(reply, election);
      const known = (await histories?.get(election)) ?? cannotAsk;
      const leaderships = known.leaderships.map((each) => ({ ...each, epoch: String(each.epoch) }));
      // Parsing drops the fields that the page does not show.
      const answer = historySchema.parse({ election, leaderships, problem: known.problem });
      return reply.send(answer);
    },
  });
}

function sourceOf(member: OverviewSource): HistorySource {
  return {
    nowMs: () => member.nowMs(),
    electors: () => reachableElectors(member.liveElectors().members).toSorted(),
    stateOf: (election) => {
      const { record, status } = knownLeaderIn(member.answer(election)) ?? {};
      const change = [record?.version.lineage, record?.version.epoch, status].join();
      return { change, hasLeader: status === 'current' };
    },
  };
}
