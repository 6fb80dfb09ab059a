/** Names the elections that exist, for a user who has named one that does not. */
import { HeraldClientError } from '@herald/client';
import type { Client } from '@herald/client';
import { timeLimit } from '@herald/program/clock';
import { listNames } from '../output.ts';
import type { Connection } from './asking.ts';
import { standingOf } from './members.ts';
import { reachElector, seedsOf } from './reach.ts';

/** The names are only a hint, so they delay the end of a command by no more than this. */
const searchMsMax = 1_000;

interface Search {
  readonly client: Client;
  readonly connection: Connection;
  readonly signal: AbortSignal;
  readonly timeoutMs?: number | undefined;
}

/** The elections of the electors that answer in time. Empty if none does. */
export async function runningElections(search: Search): Promise<readonly string[]> {
  const { client, connection, timeoutMs = searchMsMax } = search;
  using limit = timeLimit(Math.min(timeoutMs, searchMsMax), search.signal);
  const call = { signal: limit.signal, timeoutMs };
  const list = await client.listMembers(call).catch(() => undefined);
  if (list === undefined) return [];
  const answers = await Promise.allSettled(
    list.members
      .filter((member) => member.contact.role === 'elector' && standingOf(member) === 'live')
      .map(async ({ contact: { address, nodeId: id } }) => {
        const addressee = { address, cluster: list.cluster, id, seeds: seedsOf(client) };
        await using reached = await reachElector(addressee, connection, call);
        return reached.status.elections.map(({ election }) => election);
      }),
  );
  return answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
}

/** Returns a line for standard error. It is empty if `election` is among the known ones, or if none is known. */
export function formatKnown(election: string, known: readonly string[]): string {
  if (known.length === 0 || known.includes(election)) return '';
  return `note: check the name ${election}. ${describeKnown(known)}\n`;
}

export function describeKnown(known: readonly string[]): string {
  return `The known elections are: ${listNames([...new Set(known)].sort())}`;
}

/**
 * Rethrows the error of a question for the leader. If the client has never heard of the election, the error names those
 * that exist. Otherwise no elector is asked, so an outage adds neither load nor delay.
 */
export async function failWithKnown(
  error: unknown,
  election: string,
  search: Search,
): Promise<never> {
  const isNoLeader = error instanceof HeraldClientError && error.code === 'NO_LEADER';
  if (!isNoLeader || search.client.leader !== undefined) throw error;
  const known = await runningElections(search);
  if (known.length === 0 || known.includes(election)) throw error;
  const message = `no node that answered has heard of election ${election}: check the name. ${describeKnown(known)}`;
  throw new HeraldClientError('NO_LEADER', message, { cause: error });
}
