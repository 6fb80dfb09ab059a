/**
 * Asks the processes of a command to end. `herald run` and its guardian share this file, so it imports only Node's own
 * modules.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { stillRuns, type Member, type ProcessSession } from './process-session.ts';
import { hasProc, isShell, lacksTermHandler, send } from './process-table.ts';

/**
 * Which processes get the stop signal:
 *
 * - `tree`: each one when its parent has ended. A pool stops its own workers, and a script that dies at once passes its
 *   turn on.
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
/** Leaves a tenth of the time to the trap of a shell. */
const lastShare = 0.9;

/**
 * Rule P12.10: Each process gets the signal once at most, and daemons only after the session, which may still need
 * them. What a process starts after its signal is its clean-up, and gets none. The call resolves when none is left, or
 * when the time is up.
 *
 * A shell runs its trap only after its foreground program has ended. That may be a task which is about to finish, or a
 * server which nobody has told to stop. So in `tree`, a shell's children get half of the time, and then the signal.
 * Only SIGTERM ends a shell without a trap at once, so they get any other signal without that wait.
 *
 * @param cutInMs The time until SIGKILL, if something else than `leftMs` limits it. Children then get half of that
 *   shorter time. Those without a handler get nearly all of it, because they need none after the signal.
 */
export async function stopSession(
  session: ProcessSession,
  { killMode = 'tree', stopSignal = 'SIGTERM' }: StopManner,
  leftMs: () => number,
  cutInMs: () => number = leftMs,
): Promise<void> {
  const waitWhile = async (isWaiting: () => boolean): Promise<void> => {
    while (leftMs() > 0 && isWaiting()) await pause(pollMs);
  };
  const wholeMs = leftMs();
  const passedOver = (): 'none' | 'handlers' | 'all' => {
    const usedMs = wholeMs - leftMs();
    const share = usedMs / (usedMs + cutInMs());
    if (stopSignal !== 'SIGTERM' || usedMs > wholeMs / 2 || share > lastShare) return 'all';
    return share > 1 / 2 ? 'handlers' : 'none';
  };
  const signal = killMode === 'mixed' ? 'SIGTERM' : stopSignal;
  const isTree = killMode === 'tree' && hasProc;
  if (!isTree && killMode !== 'all') {
    session.terminateMain(stopSignal);
    await waitWhile(() => session.isMainAlive());
  }
  if (!isTree) session.terminate(signal);

  const signalled = new Set<number>();
  /**
   * Processes with a handler, to which a script's trap may have passed the signal. What they start is their clean-up.
   */
  const mayBeTold = new Set<number>();
  let members = session.members();
  const working = new Set(members.map(({ pid }) => pid));
  while (members.length > 0) {
    const passed = passedOver();
    const own = members.filter((each) =>
      isTree ? !each.isDaemon : each.session === session.identity.id,
    );
    const inTurn = own.length > 0 ? own : members;
    const pids = new Set(inTurn.map(({ pid }) => pid));
    const children = Map.groupBy(members, ({ parent }) => parent);
    for (const { parent, pid } of inTurn) {
      // A hidden group shows only when all that could be seen in it has ended.
      if (signalled.has(pid) || !(working.has(pid) || pid < 0)) continue;
      if (pids.has(parent) && !(passed !== 'none' && signalled.has(parent) && isShell(parent)))
        continue;
      const tree = treeOf(pid, children);
      if (pids.has(parent) && passed === 'handlers' && tree.every(lacksTermHandler)) continue;
      if (!mayBeTold.has(pid)) for (const each of tree) working.add(each);
      if (hasTrap(pid)) for (const each of tree) if (!lacksTermHandler(each)) mayBeTold.add(each);
      signalled.add(pid);
      if (isTree || own.length === 0) send(pid, signal);
    }
    const awaited = inTurn.filter(({ parent, pid }) => signalled.has(pid) || !pids.has(parent));
    await pause(pollMs);
    await waitWhile(() => awaited.every(stillRuns) && passed === passedOver());
    members = leftMs() > 0 ? session.members() : [];
  }
}

function hasTrap(pid: number): boolean {
  return isShell(pid) && !lacksTermHandler(pid);
}

/** The process and its descendants. */
function treeOf(pid: number, children: ReadonlyMap<number, readonly Member[]>): readonly number[] {
  const tree = new Set([pid]);
  for (const each of tree) for (const child of children.get(each) ?? []) tree.add(child.pid);
  return [...tree];
}
