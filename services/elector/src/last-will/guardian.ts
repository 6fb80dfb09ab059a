/**
 * The guardian of a last will: a process that waits until its parent is dead, revokes the parent's
 * leases, records the crash, and exits. It first ends the command of `herald run` and removes the file of `--standby`.
 * It does those two things at the leader's deadline too, in case the parent is only stopped.
 *
 * One guardian runs beside each elector that has a will, so it has to be small. It loads little but
 * Node's own modules, and has no connection until there is something to do.
 */
import { writeSync } from 'node:fs';
import { constants } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { atDeadline, overdueMs } from './deadline.ts';
import type { LeasedGroup, Will } from './last-will.ts';
import { removeNotice } from './notice.ts';
import { ProcessSession, forbiddenStopSignals } from './process-session.ts';
import { hasProc } from './process-table.ts';
import { revokeLeases } from './revoke.ts';
import { stopSession } from './stop-session.ts';

/** The pipe closes a moment before the kernel has finished removing the process. */
const deathMsMax = 1_000;
const pollMs = 2;

// A service manager sends its stop signal to all processes of a service. The guardian must outlive
// the leader, and cannot wait for its will to learn which signal that is.
for (const signal of Object.keys(constants.signals))
  if (!forbiddenStopSignals.includes(signal)) process.on(signal, () => undefined);

// The path of the installation may hold the name of a service that a check looks for with `pgrep -f`.
if (hasProc) process.title = 'node last-will/guardian.js';

try {
  // Tells the parent that this process has started up.
  writeSync(1, '\n');
} catch {
  // The parent has died already, and its will is in the pipe.
}

let will: Will | undefined;
let endWait = (): void => undefined;
let rest = '';
// Each line replaces the previous will, but omits an unchanged list of CAs. An incomplete line is ignored.
for await (const chunk of process.stdin.setEncoding('utf8')) {
  const lines = (rest + String(chunk)).split('\n');
  rest = lines.pop() ?? '';
  for (const line of lines) will = { caList: will?.caList, ...(JSON.parse(line) as Will) };
  if (will === undefined || lines.length === 0) continue;
  endWait();
  if (will.group?.leads === true) endWait = endInTime(will.group);
}
if (will !== undefined && (await diesInTime(will.pid))) {
  const diedAt = new Date().toISOString();
  const hasEnded = await endCommand(will);
  await unmark(will.group);
  if (hasEnded) await revokeLeases(will, diedAt);
}
process.exit();

/** Kills the command when the leader's deadline passes, unless a later deadline has arrived. */
function endInTime(group: LeasedGroup): () => void {
  return atDeadline(group.deadline, () => {
    void unmark(group);
    void killAll(new ProcessSession(group));
  });
}

/**
 * Ends the command, which has until the leader's deadline to exit gracefully. Returns false if it
 * cannot be ended.
 */
async function endCommand({ group, pid }: Will): Promise<boolean> {
  if (group === undefined) return true;
  const session = new ProcessSession(group);
  const leftMs = (): number => -overdueMs(group.deadline);
  // Under Herald's systemd unit, systemd already sends its signal when the leader dies. Do not send
  // another, because many programs exit immediately on a second one.
  if (process.env['HERALD_SYSTEMD'] !== String(pid)) await stopSession(session, group, leftMs);
  while (leftMs() > 0 && session.isAlive()) await pause(pollMs);
  return killAll(session);
}

/** Kills the remaining processes. Returns false if one survives SIGKILL. */
async function killAll(session: ProcessSession): Promise<boolean> {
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
 * Rule P1.8: A lease is given back early only if no thread of its process can run any more, so a
 * stopped or cut-off process keeps it. A closed pipe does not prove that, because a live process
 * can close one. Nor does a process id, because ids are reused. A new parent does.
 */
async function diesInTime(pid: number): Promise<boolean> {
  const untilMs = performance.now() + deathMsMax;
  while (process.ppid === pid && performance.now() < untilMs) await pause(pollMs);
  return process.ppid !== pid;
}
