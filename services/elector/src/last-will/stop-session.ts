/** Asks the processes of a command to end. `herald run` and its guardian share this file, so it imports only Node's own modules. */
import { readlinkSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { hasProc, holds, send, stillRuns, type ProcessSession } from './process-session.ts';

/**
 * Which processes get the stop signal:
 *
 * - `tree`: each one when its parent has ended. A pool stops its own workers, and a script that dies at once passes its turn on.
 * - `all`: all of the session at once.
 * - `mixed`: only the first one. The others get SIGTERM when it has ended.
 */
export const killModes = ['tree', 'all', 'mixed'] as const;
export type KillMode = (typeof killModes)[number];

export interface StopManner {
  /** Default: `tree`. */
  readonly killMode?: KillMode | undefined;
  /** Default: SIGTERM. */
  readonly stopSignal?: NodeJS.Signals | undefined;
}

const pollMs = 2;

/**
 * Rule P12.10: Each process gets the signal once at most, and daemons only after the session, which may still need them. The
 * call resolves when none is left, or when the time is up.
 *
 * A shell runs its trap only after its foreground program has ended. That may be a task which is about to finish, or a server
 * which nobody has told to stop. So in `tree`, a shell's children get half of the time, and then the signal. Only SIGTERM
 * ends a shell without a trap at once, so they get any other signal without that wait.
 */
export async function stopSession(
  session: ProcessSession,
  { killMode = 'tree', stopSignal = 'SIGTERM' }: StopManner,
  leftMs: () => number,
): Promise<void> {
  const waitWhile = async (isWaiting: () => boolean): Promise<void> => {
    while (leftMs() > 0 && isWaiting()) await pause(pollMs);
  };
  const lateMs = stopSignal === 'SIGTERM' ? leftMs() / 2 : Infinity;
  const signal = killMode === 'mixed' ? 'SIGTERM' : stopSignal;
  const isTree = killMode === 'tree' && hasProc;
  if (!isTree && killMode !== 'all') {
    session.terminateMain(stopSignal);
    await waitWhile(() => session.isMainAlive());
  }
  if (!isTree) session.terminate(signal);

  const signalled = new Set<number>();
  let members = session.members();
  // What starts later is the program's clean-up.
  const earlier = new Set(members.map(({ pid }) => pid));
  while (members.length > 0) {
    const isLate = leftMs() < lateMs;
    const own = members.filter((each) => each.session === session.identity.id);
    const inTurn = own.length > 0 ? own : members;
    const pids = new Set(inTurn.map(({ pid }) => pid));
    for (const { parent, pid } of inTurn) {
      if (signalled.has(pid) || !earlier.has(pid)) continue;
      const isPassedOver = isLate && signalled.has(parent) && isShell(parent);
      if (pids.has(parent) && !isPassedOver) continue;
      signalled.add(pid);
      if (isTree || own.length === 0) send(pid, signal);
    }
    const awaited = inTurn.filter(({ parent, pid }) => signalled.has(pid) || !pids.has(parent));
    await pause(pollMs);
    await waitWhile(() => awaited.every(stillRuns) && isLate === leftMs() < lateMs);
    members = leftMs() > 0 ? session.members() : [];
  }
}

function isShell(pid: number): boolean {
  const shell = /\/(?:(?:a|ba|da|k|z)?sh|busybox)(?: \(deleted\))?$/;
  return holds(() => shell.test(readlinkSync(`/proc/${pid}/exe`)));
}
