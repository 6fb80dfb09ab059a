/**
 * Finds out which electors lead at the same time. Answers arrive at different moments, so a hand-over between two of
 * them shows two leaders. Both are therefore asked again. Two leaderships that appear in both rounds have overlapped.
 */
import type { StatusResponse } from '@herald/wire';

export interface ReportedLeadership {
  readonly election: string;
  readonly electorId: string;
  readonly address: string;
  readonly epoch: bigint;
  readonly ledForMs: number;
  /** How long one renewal lets it lead. Undefined if it holds no record of its own. */
  readonly leaseMs: number | undefined;
}

export interface Report {
  readonly address: string;
  /** Undefined if it did not answer. */
  readonly status: StatusResponse | undefined;
  readonly askAgain: () => Promise<StatusResponse | undefined>;
}

/** The reported leaderships, without those that have ended since they seemed to have a rival. */
export async function settleLeaderships(reports: readonly Report[]): Promise<ReportedLeadership[]> {
  const first = new Map(reports.flatMap(leadershipsOf).map((each) => [keyOf(each), each]));
  const contested = rivalsByElection([...first.values()]);
  const later = await Promise.all(
    reports.map(async (report) => {
      const isRival = leadershipsOf(report).some(({ election }) => contested.has(election));
      return isRival ? { ...report, status: await report.askAgain() } : report;
    }),
  );
  const lasting = new Set(later.flatMap(leadershipsOf).map(keyOf));
  return [...first.values()].filter((each) => lasting.has(keyOf(each)));
}

export function rivalsByElection(
  leaderships: readonly ReportedLeadership[],
): ReadonlyMap<string, readonly ReportedLeadership[]> {
  const all = Map.groupBy(leaderships, ({ election }) => election);
  return new Map([...all].filter(([, rivals]) => rivals.length > 1));
}

/** Several of the given addresses can lead to one elector. */
function keyOf({ address, election, electorId, epoch }: ReportedLeadership): string {
  return `${election} ${epoch} ${electorId} ${address}`;
}

function leadershipsOf({ address, status }: Report): ReportedLeadership[] {
  if (status === undefined) return [];
  const { elections, electorId } = status;
  return elections
    .filter(({ state }) => state === 'leading')
    .map(({ best, election, epoch, ledForMs }) => {
      const record = best.carried?.sealed.record;
      const isOwn = record?.kind === 'leader' && record.leader.id === electorId;
      const leaseMs = isOwn ? record.validityMs : undefined;
      return { election, electorId, address, epoch, ledForMs, leaseMs };
    });
}
