/** Checks the election's name in the paths of a node's HTTP routes, and answers 404 for one that is unknown. */
import { parseElectionName, type ElectionName } from '@herald/core';
import { parsedBy } from '@herald/program';
import { sendProblem, type HttpReply } from '@herald/program/http';
import { z } from 'zod';

export const electionPath = z.object({ election: parsedBy(parseElectionName) });

export function sendUnknownElection(reply: HttpReply, election: ElectionName): HttpReply {
  const detail =
    `this member knows no election named ${election}: check the name, that an elector campaigns ` +
    'in it, and that its electors have joined this member or one that it knows (--join)';
  return sendProblem(reply, 404, 'unknown-election', detail);
}
