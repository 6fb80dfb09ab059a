/**
 * The guardian of a last will: a process that waits until the one that started it is dead, gives its leases back to
 * etcd, and ends. Where a command runs only under the lease (`herald run`), it ends that first; also if the process still
 * lives but no longer renews the lease, because it is stopped.
 *
 * One guardian runs beside each elector that has a will, so it has to be small: it loads little but Node's own modules, and
 * has no connection until there is something to do.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { atDeadline, overdueMs } from './deadline.ts';
import type { LeasedGroup, Will } from './last-will.ts';
import { isGroupAlive, signalGroup } from './process-group.ts';
import { revokeLeases } from './revoke.ts';

/** The pipe ends a moment before the system has done with the process. */
const deathMsMax = 1_000;
const pollMs = 2;

// A service manager sends its signals to all processes of a service. The leader is to end first.
for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM'] as const) process.on(signal, () => undefined);

let will: Will | undefined;
let endWait = (): void => undefined;
let rest = '';
// Each line replaces the one before; one that was cut short is not used.
for await (const chunk of process.stdin.setEncoding('utf8')) {
  const lines = (rest + String(chunk)).split('\n');
  rest = lines.pop() ?? '';
  const last = lines.at(-1);
  if (last === undefined) continue;
  will = JSON.parse(last) as Will;
  endWait();
  if (will.group?.leads === true) endWait = endInTime(will.group);
}
endWait();
if (will !== undefined && (await isDead(will.pid)) && (await isEnded(will.group))) {
  await revokeLeases(will);
}
process.exit();

/** SIGKILL when the leader's deadline passes and no later one has arrived. */
function endInTime({ id, deadline }: LeasedGroup): () => void {
  return atDeadline(deadline, () => {
    signalGroup(id, 'SIGKILL');
  });
}

/** Ends the group, which has until the leader's deadline to do so in good order. False: it cannot be ended. */
async function isEnded(group: LeasedGroup | undefined): Promise<boolean> {
  if (group === undefined) return true;
  signalGroup(group.id, 'SIGTERM');
  while (isGroupAlive(group.id)) {
    const lateMs = overdueMs(group.deadline);
    if (lateMs > 0) signalGroup(group.id, 'SIGKILL');
    if (lateMs > deathMsMax) return false;
    await pause(pollMs);
  }
  return true;
}

/**
 * That a pipe has ended is no proof: its file may have been closed. But a process is given another parent only when no
 * thread of the old one can run any more.
 */
async function isDead(pid: number): Promise<boolean> {
  const untilMs = performance.now() + deathMsMax;
  while (process.ppid === pid && performance.now() < untilMs) await pause(pollMs);
  return process.ppid !== pid;
}
