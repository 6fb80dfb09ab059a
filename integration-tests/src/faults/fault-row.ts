/**
 * A row of the fault matrix: one fault, made and undone, under the eyes of the witness. Decides what every
 * row must end with, whatever the fault: no two leaders at once, no version that goes back, no
 * acknowledged write lost or overtaken, no error that is not typed, no call that outlives its deadline.
 */
import assert from 'node:assert/strict';
import { monotonicNowMs } from '@herald/program/clock';
import { election } from '../support/cluster.ts';
import type { Cluster, ClusterKind, ElectorTraits } from '../support/cluster.ts';
import { longestVacancyMs } from '../support/leaderships.ts';
import type { TestProcess } from '../support/test-process.ts';
import type { Verdict } from '../support/witness.ts';

const writesBeforeMin = 10;

export interface FaultRow {
  /** As in the table's JSON lines, and for choosing rows. */
  readonly id: string;
  /** What happens, as in the table. */
  readonly fault: string;
  /** Whether the time to recover is counted from the end of the fault: nothing can go on before. */
  readonly isCountedFromEnd?: true;
  /** What its cluster has to be like, which is then one of its own; default: as usual. */
  readonly on?: ClusterKind;
  /** How the elector is started that leads when the row begins; default: as all others. */
  readonly leader?: ElectorTraits;
  /** Whether etcd may give away leases that were renewed: then a leader leads on until it hears of its successor. */
  readonly etcdErrs?: true;
  /** For how long nobody may lead; default: no limit. */
  readonly vacancyMsMax?: number;
  /** Makes the fault; what it leaves undone is undone afterwards. @returns the time to recover, in ms */
  readonly run: (cluster: Cluster) => Promise<number>;
}

export interface RowOutcome extends Verdict {
  readonly row: Pick<FaultRow, 'id' | 'fault' | 'isCountedFromEnd'>;
  readonly recoveryMs: number;
  /** The longest time in which nobody led. */
  readonly vacancyMs: number;
}

/** Runs it once, from a cluster in which all is well to one in which all is well again. */
export async function runRow(row: FaultRow, cluster: Cluster): Promise<RowOutcome> {
  if (row.leader !== undefined) await cluster.handOver(row.leader);
  await cluster.settled();
  const beganMs = monotonicNowMs();
  cluster.witness.begin(row);
  await cluster.until('some writes that the fault can lose', () => {
    return cluster.witness.writes >= writesBeforeMin;
  });
  const recoveryMs = await row.run(cluster);
  await cluster.heal();
  const verdict = await cluster.witness.verdict(cluster.leaderships());
  const broken = [...verdict.broken, ...cluster.strangersAtEtcd.map((call) => `P6: ${call}`)];
  const led = cluster.leaderships().filter((each) => each.election === election);
  const vacancyMs = longestVacancyMs(led, beganMs);
  const { vacancyMsMax = Infinity } = row;
  if (vacancyMs > vacancyMsMax) broken.push(`P1.8: nobody led for ${vacancyMs.toFixed(0)} ms`);
  return { ...verdict, row, recoveryMs, vacancyMs, broken };
}

/** Does something to the leader. @returns how long it took until all was well under a later one, in ms */
export async function recoveryFrom(
  cluster: Cluster,
  fault: (leader: TestProcess) => unknown,
): Promise<number> {
  const after = await cluster.settled();
  const sinceMs = monotonicNowMs();
  await fault(cluster.elector(after.electorId));
  return cluster.recovered({ sinceMs, after });
}

export function describeOutcome(outcome: RowOutcome): string {
  const { row, broken, errors: _, ...figures } = outcome;
  const formatted = Object.entries(figures).map(([name, figure]) => `${name} ${figure.toFixed(0)}`);
  const lines = [
    `${row.id}: ${formatted.join(', ')}`,
    ...broken.map((words) => `BROKEN: ${words}`),
  ];
  return lines.join('\n  ');
}

/** @throws AssertionError that says which promise was broken, and how. */
export function assertPromisesHeld(outcome: RowOutcome): void {
  assert.deepEqual(outcome.broken, [], `${outcome.row.id}: a promise did not hold`);
  assert.ok(outcome.writes > 0, 'without a write nothing was shown');
}
