/**
 * The guardian of a last will: a process that waits until the one that started it is dead, gives its leases back to
 * etcd, and ends. Where a command runs only under the lease (`herald run`), it ends that first, and removes its notice; also if the process still
 * lives but no longer renews the lease, because it is stopped.
 *
 * One guardian runs beside each elector that has a will, so it has to be small: it loads little but Node's own modules, and
 * has no connection until there is something to do.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { atDeadline, overdueMs } from './deadline.ts';
import type { LeasedGroup, Will } from './last-will.ts';
import { removeNotice } from './notice.ts';
import { ProcessSession } from './process-session.ts';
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
if (will !== undefined && (await isDead(will.pid))) {
  const hasEnded = await isEnded(will);
  await unmark(will.group);
  if (hasEnded) await revokeLeases(will);
}
process.exit();

/** SIGKILL when the leader's deadline passes and no later one has arrived. */
function endInTime(group: LeasedGroup): () => void {
  return atDeadline(group.deadline, () => {
    void unmark(group);
    void isKilled(new ProcessSession(group));
  });
}

/** Ends the command, which has until the leader's deadline to do so in good order. False: it cannot be ended. */
async function isEnded({ group, pid }: Will): Promise<boolean> {
  if (group === undefined) return true;
  const session = new ProcessSession(group);
  // In Herald's unit systemd sends SIGTERM when the leader dies, and many programs take a second one for "end now".
  if (process.env['HERALD_SYSTEMD'] !== String(pid)) session.terminate();
  while (overdueMs(group.deadline) < 0 && session.isAlive()) await pause(pollMs);
  return isKilled(session);
}

/** Kills what is left. False: something outlasts SIGKILL. */
async function isKilled(session: ProcessSession): Promise<boolean> {
  session.kill();
  const untilMs = performance.now() + deathMsMax;
  while (session.isAlive()) {
    if (performance.now() > untilMs) return false;
    await pause(pollMs);
  }
  return true;
}

async function unmark(group: LeasedGroup | undefined): Promise<void> {
  // Nobody could be told of a failure, and the file would outlast a lease that runs out, too.
  if (group?.notice !== undefined) await removeNotice(group.notice).catch(() => undefined);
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
