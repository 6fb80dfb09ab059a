/** `herald history` lists the last leaderships of an election, and why they ended. */
import { parseElectionName } from '@herald/core';
import { etcdProblems } from '@herald/elector/command';
import { exitCodes, ProcessError } from '@herald/program';
import type { LeadershipEnd, ListedLeadership } from '@herald/wire';
import { formatSpan, formatTable, toLine } from '../output.ts';
import type { Screen } from '../output.ts';
import { askCommand, electionFilter, electionToRead } from './asking.ts';
import type { Asking } from './asking.ts';
import { onlyElection } from './known-elections.ts';
import { askStored, hintFor, storedOptions, storedVariables } from './stored.ts';

export const historyCommand = (asking: Asking) =>
  askCommand({
    name: 'history',
    description:
      'Shows the last 20 leaderships of an election: who led from when to when, why that ended, and for how long nobody ' +
      'led afterwards. The history is kept in etcd, so it survives restarts. Ends with 4 if it is empty.',
    options: {
      election: {
        ...electionFilter,
        description: electionToRead.description,
      },
      ...storedOptions,
    },
    variables: storedVariables,
    // Not `argument`, because here the argument overrides --election, on which scripts may rely.
    operands: '[election]',
    examples: ['herald history payments --insecure'],
    check: etcdProblems,
    run: async (context) => {
      const { note, operands, options, print } = context;
      const [name = options.election, ...more] = operands;
      if (more.length > 0) {
        const fix =
          'name one election, as in "herald history payments"; "herald status" lists them';
        throw new ProcessError('BAD_CONFIGURATION', fix);
      }
      const election =
        name === undefined
          ? onlyElection((await askStored(asking, context, (stored) => stored.elections())).answer)
          : parseElectionName(name);
      const { answer, route } = await askStored(asking, context, async (stored) => {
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
      if (options.json) print(toLine({ election, leaderships, ...route }));
      else if (leaderships.length > 0) print(formatHistory(leaderships, asking.screen));
      else
        print(
          `no leadership of ${election} is recorded in cluster ${route.cluster ?? 'unknown'}\n`,
        );
      note(hint);
      return leaderships.length > 0 ? exitCodes.ok : exitCodes.noLeader;
    },
  });

export function formatHistory(leaderships: readonly ListedLeadership[], screen: Screen): string {
  const hasLineages = leaderships.some(({ lineage }) => lineage > 0);
  const rows = leaderships.map(({ beganMs, end, epoch, leaderId = 'unknown', lineage }, index) => [
    hasLineages ? `${lineage}:${epoch}` : String(epoch),
    leaderId,
    beganMs === undefined ? 'unknown' : formatMoment(beganMs),
    end === undefined ? screen.tone('now', 'good') : formatEnd(end, beganMs),
    end === undefined ? '' : formatGap(end, index === leaderships.length - 1),
    end?.summary ?? '',
  ]);
  const header = ['EPOCH', 'LEADER', 'FROM (UTC)', 'TO', 'THEN NO LEADER', 'WHY IT ENDED'];
  // A narrow terminal would drop the cause, which is what the reader came for. So long lines wrap.
  return formatTable(header, rows, { tone: screen.tone, size: undefined });
}

function formatEnd({ earliestMs, latestMs }: LeadershipEnd, beganMs: number | undefined): string {
  if (earliestMs === undefined) return `before ${formatMoment(latestMs, beganMs)}`;
  const moment = formatMoment(earliestMs, beganMs);
  return earliestMs === latestMs ? moment : `after ${moment}`;
}

function formatGap({ gap }: LeadershipEnd, isLast: boolean): string {
  if (gap === undefined) return 'unknown';
  const [min, max] = [formatSpan(gap.minMs), formatSpan(gap.maxMs)];
  const span = min === max ? max : gap.minMs === 0 ? `up to ${max}` : `${min} to ${max}`;
  return isLast ? `${span} so far` : span;
}

/** `2027-03-01 03:00:00`, or only the time of day if the date is that of `besideMs`. */
function formatMoment(ms: number, besideMs?: number): string {
  const partsOf = (timeMs: number): readonly string[] =>
    new Date(timeMs).toISOString().split(/[T.]/);
  const [date = '', time = ''] = partsOf(ms);
  return besideMs !== undefined && partsOf(besideMs)[0] === date ? time : `${date} ${time}`;
}
