/** What has to be true some time after the last fault. */
import { isSameChange, recordStatus, type ElectionName } from '@herald/core';
import type { Application } from './application.ts';
import type { Crontab } from './crontab.ts';
import type { World } from './world.ts';
import { readProposal } from '#src/candidates/candidate';

/** Two due times of the job, and the errors of two clocks. */
const lastRunAgeMsMax = 3 * 60_000;

/** Describes the first expectation that does not hold; undefined if all do. */
export function findUnrest(
  world: World,
  applications: readonly Application[],
  crontabs: readonly Crontab[],
): string | undefined {
  const once = crontabs.find(({ isRunning }) => isRunning);
  if (once !== undefined) return `herald once on ${once.machine.id} has not ended`;
  for (const { id, life, runtime } of applications.map(({ machine }) => machine)) {
    if (runtime === undefined) return `${id} has not started`;
    if (life.openCalls > 0) return `a call of ${id} has not ended`;
  }
  for (const election of world.elections) {
    const unrest = findUnrestIn(election, world, applications);
    if (unrest !== undefined) return `${election}: ${unrest}`;
  }
  if (world.jobChecks.hasOrders) return 'the job is held, or an ordered run has not begun';
  const isRecent = ({ machine, runs }: Application | Crontab): boolean =>
    machine.life.process.dayMs() - (runs.at(-1)?.due.getTime() ?? 0) < lastRunAgeMsMax;
  return [...applications, ...crontabs].some(isRecent) ? undefined : 'the job has stopped';
}

function findUnrestIn(
  election: ElectionName,
  world: World,
  applications: readonly Application[],
): string | undefined {
  const leader = world.leaderOf(election)?.candidacy(election);
  if (leader?.version === undefined) return 'nobody leads';
  const line = world.lines.of(election);
  if (line.length !== applications.length) return `${line.length} candidates have a key`;
  for (const { loads, machine } of applications) {
    const { id, life } = machine;
    const candidacy = machine.candidacy(election);
    const key = line.find(({ createRevision }) => createRevision === candidacy?.epoch);
    if (candidacy === undefined || key === undefined) return `${id} is not a candidate`;
    if (candidacy.trouble !== '') return `${id} has trouble: ${candidacy.trouble}`;
    const stored = readProposal(key.value.toString(), key.leaseId).leader;
    if (stored.id !== id || stored.metadata['load'] !== loads.get(election)) {
      return `etcd does not hold what ${id} proclaimed last`;
    }
    const held = life.gossip.held(election);
    const record = held?.sealed.record;
    if (held === undefined || record?.kind !== 'leader') return `${id} knows no leader`;
    if (!isSameChange(record.version, leader.version))
      return `${id} knows another version than the leader`;
    if (record.leader.metadata['load'] !== leader.profile.metadata['load'])
      return `${id} knows other metadata than the leader`;
    if (recordStatus(held, life.gossip.nowMs()) !== 'current')
      return `the record of ${id} has expired`;
  }
  return undefined;
}
