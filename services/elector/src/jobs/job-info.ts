/**
 * What `herald runs` shows of a job, and how its runs are forgotten. It needs only etcd, so that every elector can do it, and
 * so can a command where none runs.
 */
import type { ElectionName } from '@herald/core';
import type { JobInfo } from '@herald/wire';
import { candidatesPrefix, directlyBelow } from '../campaign/candidate.ts';
import { ElectorError } from '../errors.ts';
import type { Etcd } from '../etcd/etcd.ts';
import { markKey, readMark } from '../history/index.ts';
import { readHeldJob } from './etcd-job-store.ts';
import { formatJob, jobKey, readJob } from './record.ts';
import type { JobRecord } from './record.ts';
import type { DueTimes } from './schedule.ts';
import { nextDueMs } from './next-due.ts';

export interface AskedJob {
  /** What all keys of the cluster lie under. */
  readonly clusterPath: string;
  readonly election: ElectionName;
  readonly etcd: Pick<Etcd, 'get' | 'putIf' | 'readKeys'>;
}

const noJob: JobInfo = { schedule: '', timezone: '', nextDueMs: undefined, runs: [] };

/** @throws ElectorError when etcd cannot be asked, or its record cannot be read */
export async function readJobInfo({ clusterPath, election, etcd }: AskedJob): Promise<JobInfo> {
  const { record } = await readHeldJob(etcd, clusterPath, election);
  if (record === undefined) return noJob;
  const prefix = candidatesPrefix(clusterPath, election);
  const { keys } = await etcd.readKeys(markKey(clusterPath), [prefix]);
  const candidates = directlyBelow(prefix, keys);
  return toJobInfo(record, (epoch) => candidates.some((key) => key.createRevision === epoch));
}

/** @param isAlive Whether a leadership goes on. A run that ended with one may not be recorded as such yet. */
export function toJobInfo(
  record: JobRecord,
  isAlive: (epoch: bigint) => boolean,
  known?: DueTimes,
): JobInfo {
  const { runs, schedule, timezone } = record;
  return {
    schedule,
    timezone,
    nextDueMs: nextDueMs(record, known),
    runs: runs.map(({ attempt, begunMs, by, detail = '', dueMs, endedMs, epoch, result }) => ({
      attempt,
      begunMs,
      detail,
      dueMs,
      endedMs,
      electorId: by,
      result: result ?? (isAlive(epoch) ? 'running' : 'cut-off'),
    })),
  };
}

/**
 * Forgets all runs, and lets the due times count that come from now on. So nothing is begun again that was.
 *
 * @throws ElectorError `FENCED` when the record was changed meanwhile
 */
export async function forgetRuns(asked: AskedJob, nowMs: number): Promise<JobInfo> {
  const { clusterPath, election, etcd } = asked;
  const key = jobKey(clusterPath, election);
  const [mark, held] = [await etcd.get(markKey(clusterPath)), await etcd.get(key)];
  if (mark === undefined || held === undefined) return noJob;
  // One that cannot be read has no schedule that we know: the next leader brings its own.
  const { schedule = '', timezone = '' } = readJob(held.value) ?? {};
  const lineage = readMark(mark.value)?.lineage ?? 0;
  const record = { schedule, timezone, lineage, sinceMs: nowMs, runs: [] };
  const asTheyWere = [mark, held].map((each) => ({ key: each.key, modRevision: each.modRevision }));
  const revision = await etcd.putIf({ key, value: formatJob(record) }, asTheyWere);
  if (revision !== undefined) return toJobInfo(record, () => false);
  throw new ElectorError('FENCED', `the record of ${election} was changed meanwhile: try again`);
}
