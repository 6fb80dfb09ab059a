/** `herald history` lists the last leaderships of an election, and why they ended. */
import { historyRows, historyTitles, type HistoryRow } from '@herald/diagnosis/history';
import { etcdProblems } from '@herald/elector/command';
import { exitCodes } from '@herald/program';
import type { ListedLeadership } from '@herald/wire';
import { leadershipJson } from '../json-fields.ts';
import { formatTable, toLine, type Screen } from '../output.ts';
import { askCommand, electionFilter, electionToRead, type CommandIo } from './command-io.ts';
import { onlyElection } from './known-elections.ts';
import { askStored, hintFor, namesEtcd, storedOptions, storedVariables } from './stored.ts';

export const historyCommand = (io: CommandIo) =>
  askCommand({
    name: 'history',
    description:
      'Shows the last 20 leaderships of an election: who led and when, why each leadership ended, and how ' +
      'long the election then had no leader. The history is stored in etcd, so it survives restarts. Exits ' +
      'with status 4 if the history is empty.',
    options: {
      election: {
        ...electionFilter,
        description: electionToRead.description,
      },
      ...storedOptions,
    },
    variables: storedVariables,
    argument: '--election',
    examples: ['herald history payments --insecure'],
    check: etcdProblems,
    asksOnlyEtcd: namesEtcd,
    run: async (context) => {
      const { note, options, print } = context;
      const election =
        options.election ??
        onlyElection((await askStored(io, context, (stored) => stored.elections())).answer);
      const { answer, route } = await askStored(io, context, async (stored) => {
        const { leaderships } = await stored.history(election);
        if (leaderships.length > 0) return { leaderships, hint: '' };
        // `herald once` leaves no history, so the name of its job is no typo.
        const [hint, job] = await Promise.all([
          hintFor(election, stored),
          stored.job(election).catch(() => undefined),
        ]);
        return { leaderships, hint: job?.schedule ? '' : hint };
      });
      const { hint, leaderships } = answer;
      if (options.json)
        print(toLine({ election, leaderships: leaderships.map(leadershipJson), ...route }));
      else if (leaderships.length > 0) print(formatHistory(leaderships, io.screen));
      else
        print(
          `no leadership of ${election} is recorded in cluster ${route.cluster ?? 'unknown'}\n`,
        );
      note(hint);
      return leaderships.length > 0 ? exitCodes.ok : exitCodes.noLeader;
    },
  });

function formatHistory(leaderships: readonly ListedLeadership[], screen: Screen): string {
  const rows = historyRows(leaderships, screen.tone('now', 'good'));
  const columns = Object.keys(historyTitles) as readonly (keyof HistoryRow)[];
  const header = columns.map((column) => historyTitles[column].toUpperCase());
  const cells = rows.map((row) => columns.map((column) => row[column]));
  // A narrow terminal would drop the cause, which is what the reader came for. So long lines wrap.
  return formatTable(header, cells, { tone: screen.tone, size: undefined });
}
