/** The parameters that a node's HTTP routes share, and the answer 404 for an election that is unknown. */
import { parseElectionName, type ElectionName } from '@herald/core';
import { parsedBy } from '@herald/program';
import { sendProblem, type HttpReply } from '@herald/program/http';
import { z } from 'zod';

export const electionPath = z.object({ election: parsedBy(parseElectionName) });

/** `?details` and `?details=true` mean the same. Other values are refused. */
export const switchParameter = z.enum(['', 'true']).optional();

export function sendUnknownElection(reply: HttpReply, election: ElectionName): HttpReply {
  const detail =
    `this member knows no election named ${election}: check the name, that an elector campaigns ` +
    'in it, and that its electors have joined this member or one that it knows (--join)';
  return sendProblem(reply, 404, 'unknown-election', detail);
}
