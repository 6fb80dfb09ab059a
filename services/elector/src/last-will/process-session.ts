/**
 * Process sessions: a command and all that it has started, in whatever process groups. The guardian
 * loads this file, so it imports only Node's own modules.
 *
 * The system cannot signal a session, so its groups are looked up in `/proc`. A signal to a group also reaches a child that is
 * being forked. Where there is no `/proc`, as on macOS, only the command's own group is known.
 *
 * A _daemon_ has left the session. It is found by a mark that each process inherits: the soft limit of file locks, which Linux has
 * not enforced since 2.4.25 (getrlimit(2)). Unlike a variable or a descriptor, that survives what daemons do to themselves.
 */
import { closeSync, openSync, readdirSync, readFileSync, readlinkSync, readSync } from 'node:fs';

/** The guardian has to survive the stop signal. It cannot catch the first two, and the others report faults of its own. */
export const forbiddenStopSignals: readonly string[] = [
  'SIGKILL',
  'SIGSTOP',
  'SIGBUS',
  'SIGFPE',
  'SIGILL',
  'SIGSEGV',
  'SIGTRAP',
];

export interface SessionIdentity {
  /** The session id, which is also the id of its first process and its first group. */
  readonly id: number;
  /**
   * When the session's first process was started. Once the session is empty, the system may give
   * the id to a later process.
   */
  readonly startTicks?: number | undefined;
  /** Processes with this mark count as part of the session. */
  readonly mark?: number | undefined;
}

/** The step by which a shell gives the mark to itself. Dash has another letter for that limit. */
export function markingStep(mark: number): string {
  return `{ ulimit -S -x ${mark} || ulimit -S -w ${mark} || :; } 2>/dev/null`;
}

/** Bounds a search on a machine whose other processes come and go faster than they can be read. */
const roundsMax = 32;

export class ProcessSession {
  readonly identity: SessionIdentity;
  /**
   * The processes that the last search found. While one of them runs, no new search is needed,
   * which would read every process on the machine.
   */
  #members: readonly ProcessStat[] = [];
  #isKilled = false;
  #hasEnded = false;

  constructor(identity: SessionIdentity) {
    this.identity = identity;
  }

  /** @param pid A child that leads a session, and whose exit has not been reported yet. */
  static of(pid: number, mark?: number): ProcessSession {
    return new ProcessSession({ id: pid, startTicks: readStat(pid)?.startTicks, mark });
  }

  /** Sends the signal once to each process of the session, but to no daemon. */
  terminate(signal: NodeJS.Signals = 'SIGTERM'): void {
    const { id } = this.identity;
    this.#findGroups();
    const groups = this.#members.filter(({ session }) => session === id).map(({ group }) => group);
    if (!this.#hasEnded) for (const group of new Set([id, ...groups])) signalGroup(group, signal);
  }

  /** Sends the signal only to the session's first process. */
  terminateMain(signal: NodeJS.Signals = 'SIGTERM'): void {
    if (this.isMainAlive()) send(this.identity.id, signal);
  }

  isMainAlive(): boolean {
    const { id } = this.identity;
    if (this.#isOver()) return false;
    const stat = readStat(id);
    return stat === undefined ? send(id, 0) : canRun(stat);
  }

  /** Sends SIGKILL only to the group of the session's first process, which needs no search. */
  killOwnGroup(): void {
    if (!this.#isOver()) signalGroup(this.identity.id, 'SIGKILL');
  }

  /** Sends SIGKILL to each process of the session, including those that `isAlive` finds later. */
  kill(): void {
    if (this.#isOver()) return;
    this.#isKilled = true;
    const killed = new Set<number>();
    // Kill the command's own group first, without waiting for the search of `/proc`.
    let groups = [this.identity.id];
    for (let round = 0; round < roundsMax && groups.length > 0; round++) {
      for (const group of groups) {
        signalGroup(group, 'SIGKILL');
        killed.add(group);
      }
      groups = this.#findGroups().filter((group) => !killed.has(group));
    }
  }

  /** Whether any process of the session can still run. Cheap enough to be polled. */
  isAlive(): boolean {
    if (this.#isOver()) return false;
    if (this.#members.some(stillRuns)) return true;
    const groups = this.#findGroups();
    if (this.#isKilled) for (const group of groups) signalGroup(group, 'SIGKILL');
    return groups.length > 0;
  }

  /** The processes that can run and be signalled. Daemons are last, and otherwise the oldest is first. Empty where there is no `/proc`. */
  members(): readonly ProcessStat[] {
    if (this.#findGroups().length === 0) return [];
    const rankOf = ({ session }: ProcessStat): number => Number(session !== this.identity.id);
    return this.#members
      .filter((each) => canRun(each) && maySignal(each.pid))
      .sort((a, b) => rankOf(a) - rankOf(b) || a.startTicks - b.startTicks || a.pid - b.pid);
  }

  #findGroups(): readonly number[] {
    const { id } = this.identity;
    if (this.#isOver()) return [];
    if (!hasProc) {
      this.#hasEnded = !signalGroup(id, 0);
      return this.#hasEnded ? [] : [id];
    }
    this.#members = search(this.identity);
    // `/proc` can hide processes, so also probe the session's own group with a signal.
    this.#hasEnded = this.#members.length === 0 && !signalGroup(id, 0);
    return [...new Set(this.#members.map(({ group }) => group))];
  }

  /** Whether the session has ended, so that its id must not be signalled any more. */
  #isOver(): boolean {
    const { id, startTicks } = this.identity;
    if (!this.#hasEnded && startTicks !== undefined) {
      this.#hasEnded = (readStat(id)?.startTicks ?? startTicks) !== startTicks;
    }
    return this.#hasEnded;
  }
}

/**
 * Returns whether the group exists. EPERM means processes of another user, or on macOS only zombies
 * (`killpg1` in XNU). The two look alike, so the group counts until its zombies are reaped.
 */
function signalGroup(id: number, signal: NodeJS.Signals | 0): boolean {
  return send(-id, signal);
}

export function send(target: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, signal);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}

/** The result of `test`, or false if it throws, as it does for a process that is gone or hidden. */
export function holds(test: () => boolean): boolean {
  try {
    return test();
  } catch {
    return false;
  }
}

function maySignal(pid: number): boolean {
  return holds(() => process.kill(pid, 0));
}

function hasMark(pid: number, mark: number): boolean {
  return holds(() => {
    const limits = readFileSync(`/proc/${pid}/limits`, 'latin1');
    return /^Max file locks +(\d+)/m.exec(limits)?.[1] === String(mark);
  });
}

/**
 * Lists the processes of a session; empty if none of them can still run.
 *
 * A process can fork and end after `/proc` was listed and before its own entry is read. So an empty
 * result counts only once all new processes in a further listing are readable and belong to other
 * sessions.
 */
function search({ id, mark, startTicks = 0 }: SessionIdentity): readonly ProcessStat[] {
  // Most processes belong to sessions that are older than the command, or to the kernel.
  const isOlder = new Map([[0, true]]);
  const isOwn = (stat: ProcessStat | undefined): stat is ProcessStat => {
    if (stat?.session === id) return true;
    if (stat === undefined || mark === undefined || stat.startTicks < startTicks) return false;
    const { pid, session } = stat;
    if (!isOlder.has(session))
      isOlder.set(session, (readStat(session)?.startTicks ?? Infinity) < startTicks);
    // A daemon of another user cannot be ended, so nothing waits for it.
    return isOlder.get(session) === false && hasMark(pid, mark) && maySignal(pid);
  };
  const seen = new Set<string>();
  for (let round = 0; round < roundsMax; round++) {
    // Read the youngest processes first, because they are the most likely to exit.
    const names = readdirSync('/proc').reverse();
    const fresh = names.filter((name) => !seen.has(name) && /^\d+$/.test(name));
    for (const name of fresh) seen.add(name);
    const stats = fresh.map((name) => readStat(Number(name)));
    const own = stats.filter(isOwn);
    // Include the processes that have just ended, because their groups may still hold a child.
    if (own.some(canRun)) return own;
    if (round > 0 && own.length === 0 && !stats.includes(undefined)) break;
  }
  return [];
}

interface ProcessStat {
  readonly pid: number;
  readonly name: string;
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  readonly threadCount: number;
  readonly startTicks: number;
}

/**
 * Zombies do not count, because process 1 of a container often does not reap them. But a process
 * whose first thread has ended only looks like a zombie.
 */
function canRun({ state, threadCount }: ProcessStat): boolean {
  return !'ZX'.includes(state) || threadCount > 1;
}

/** Whether a process that was found can still run, in the same group and session. */
export function stillRuns({ group, pid, session }: ProcessStat): boolean {
  const now = readStat(pid);
  return now?.session === session && now.group === group && canRun(now);
}

/** `readFileSync` would allocate 64 KiB for each process. The fields that are used fit into this. */
const statBuffer = Buffer.alloc(1_024);

/** Undefined if the process is gone. See proc_pid_stat(5). */
function readStat(pid: number): ProcessStat | undefined {
  if (!hasProc) return undefined;
  let file: number | undefined;
  try {
    file = openSync(`/proc/${pid}/stat`, 'r');
    const text = statBuffer.toString('latin1', 0, readSync(file, statBuffer));
    // "PID (NAME) STATE PARENT GROUP SESSION …"; the name can hold anything.
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ', 20);
    const [state = '', parent, group, session] = fields;
    // The kernel is removing the process, which no longer shows its session.
    if (session === undefined || session === '-1') return undefined;
    return {
      pid,
      name: text.slice(text.indexOf('(') + 1, text.lastIndexOf(')')),
      state,
      parent: Number(parent),
      group: Number(group),
      session: Number(session),
      threadCount: Number(fields[17]),
      startTicks: Number(fields[19]),
    };
  } catch {
    return undefined;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

/** The `/proc` of another PID namespace does not count: its numbers name other processes. */
export const hasProc =
  process.platform === 'linux' && holds(() => readlinkSync('/proc/self') === String(process.pid));
