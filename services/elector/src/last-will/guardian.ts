/**
 * The guardian of a last will: a process that waits until its parent is dead, revokes the parent's
 * leases, and exits. If a command runs under the lease (`herald run`), the guardian first ends that
 * command and removes its notice (the file of `--standby`). It also ends the command and removes
 * the notice if the parent is alive but stopped, and so no longer renews the lease.
 *
 * One guardian runs beside each elector that has a will, so it has to be small. It loads little but
 * Node's own modules, and has no connection until there is something to do.
 *
 * Rule P1.8: The lease of a dead process is given back early only if none of its threads can run any more. The guardian
 * of a last will therefore acts only when its pipe to the process has closed and the system has given the guardian
 * another parent. A process that is stopped or cut off keeps its lease.
 *
 * A guardian watches a pipe and its parent (P1.8). A closed pipe alone does not prove a crash, because a live process
 * can close one. Refused: process ids: they are reused.
 */
import { writeSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { atDeadline, overdueMs } from './deadline.ts';
import type { LeasedGroup, Will } from './last-will.ts';
import { removeNotice } from './notice.ts';
import { ProcessSession } from './process-session.ts';
import { revokeLeases } from './revoke.ts';

/** The pipe closes a moment before the kernel has finished removing the process. */
const deathMsMax = 1_000;
const pollMs = 2;

// A service manager sends its signals to all processes of a service. The guardian must outlive the
// leader.
for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM'] as const) process.on(signal, () => undefined);

try {
  // Tells the parent that this process has started up.
  writeSync(1, '\n');
} catch {
  // The parent has died already, and its will is in the pipe.
}

let will: Will | undefined;
let endWait = (): void => undefined;
let rest = '';
// Each line is a complete will and replaces the previous one. An incomplete line is ignored.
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

/** Kills the command when the leader's deadline passes, unless a later deadline has arrived. */
function endInTime(group: LeasedGroup): () => void {
  return atDeadline(group.deadline, () => {
    void unmark(group);
    void isKilled(new ProcessSession(group));
  });
}

/**
 * Ends the command, which has until the leader's deadline to exit gracefully. Returns false if it
 * cannot be ended.
 */
async function isEnded({ group, pid }: Will): Promise<boolean> {
  if (group === undefined) return true;
  const session = new ProcessSession(group);
  const waitWhile = async (isAlive: () => boolean): Promise<void> => {
    while (overdueMs(group.deadline) < 0 && isAlive()) await pause(pollMs);
  };
  // Under Herald's systemd unit, systemd already sends SIGTERM when the leader dies. Do not send
  // another, because many programs exit immediately on a second one.
  if (process.env['HERALD_SYSTEMD'] !== String(pid)) {
    if (group.killMode === 'mixed') {
      session.terminateMain();
      await waitWhile(() => session.isMainAlive());
    }
    session.terminate();
  }
  await waitWhile(() => session.isAlive());
  return isKilled(session);
}

/** Kills the remaining processes. Returns false if one survives SIGKILL. */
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
  // Ignore a failure. The guardian has nowhere to report it, and without a guardian the file would
  // remain after the lease's end as well.
  if (group?.notice !== undefined) await removeNotice(group.notice).catch(() => undefined);
}

/**
 * A closed pipe does not prove death, because the process may have closed the descriptor. But a
 * process gets a new parent only when no thread of the old one can run any more.
 */
async function isDead(pid: number): Promise<boolean> {
  const untilMs = performance.now() + deathMsMax;
  while (process.ppid === pid && performance.now() < untilMs) await pause(pollMs);
  return process.ppid !== pid;
}
