/**
 * Process sessions: a command and all that it has started, in whatever process groups. The guardian
 * loads this file, so it imports only Node's own modules.
 *
 * The system cannot signal a session, so its groups are looked up in `/proc`. A signal to a group also reaches a child
 * that is being forked. Where there is no `/proc`, as on macOS, only the command's own group is known.
 *
 * A _daemon_ has left the session. It is found by a mark that each process inherits: the soft limit of file locks,
 * which Linux has not enforced since 2.4.25 (getrlimit(2)). Unlike a variable or a descriptor, that survives what
 * daemons do to themselves.
 *
 * `su -c` opens a new session, and PAM removes the mark there. So a session is _adopted_ if a process of the command
 * has a child in it that runs as another user.
 *
 * `/proc` can _hide_ a process. It is then known from its parent's list of children, or only because its group still
 * exists.
 */
import { readdirSync } from 'node:fs';
import {
  canProcHide,
  childrenOf,
  fileLockLimitOf,
  hasProc,
  haveOtherUsers,
  maySignal,
  readStat,
  send,
  type ProcessStat,
} from './process-table.ts';

/**
 * The guardian has to survive the stop signal. It cannot catch the first two, and the others report faults of its own.
 */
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

export interface Member extends ProcessStat {
  readonly isDaemon: boolean;
  /** When a hidden process was last found. If only its group is known, `pid` is the negative id of that group. */
  readonly hiddenAtMs?: number;
}

/** Bounds a search on a machine whose other processes come and go faster than they can be read. */
const roundsMax = 32;
/** A signal does not tell a hidden process from a zombie, so the search is repeated this often. */
const hiddenPollMs = 50;
/** An init reaps a zombie within this time. A hidden process in the zombie's group shows only afterwards. */
const reapMs = 250;
/** A hidden process that is still there this long after SIGKILL counts as a zombie. */
const deathMs = 1_000;

export class ProcessSession {
  readonly identity: SessionIdentity;
  /**
   * The processes that the last search found. While one of them runs, no new search is needed,
   * which would read every process on the machine.
   */
  #members: readonly Member[] = [];
  /** For each adopted session, a time at which it existed. A later session can have the same id. */
  readonly #adopted = new Map<number, number>();
  /** When each zombie was first seen in a group that shows nothing else. */
  readonly #zombies = new Map<number, number>();
  #killedAtMs: number | undefined;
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
    if (!this.#hasEnded) for (const group of new Set([id, ...groups])) send(-group, signal);
  }

  /** Sends the signal only to the session's first process. */
  terminateMain(signal: NodeJS.Signals = 'SIGTERM'): void {
    if (this.isMainAlive()) send(this.identity.id, signal);
  }

  isMainAlive(): boolean {
    const { id } = this.identity;
    return !this.#isOver() && (readStat(id)?.canRun ?? send(id, 0));
  }

  /** Sends SIGKILL only to the group of the session's first process, which needs no search. */
  killOwnGroup(): void {
    if (!this.#isOver()) send(-this.identity.id, 'SIGKILL');
  }

  /** Sends SIGKILL to each process of the session, including those that `isAlive` finds later. */
  kill(): void {
    if (this.#isOver()) return;
    this.#killedAtMs ??= performance.now();
    // Halt the command's own group before the search, but kill it last, because only a living parent leads to an
    // adopted session.
    const killed = new Set([this.identity.id]);
    send(-this.identity.id, 'SIGSTOP');
    try {
      for (let round = 0; round < roundsMax; round++) {
        const groups = this.#findGroups().filter((group) => !killed.has(group));
        if (groups.length === 0) break;
        for (const group of groups.reverse()) {
          send(-group, 'SIGKILL');
          killed.add(group);
        }
      }
    } finally {
      this.killOwnGroup();
    }
  }

  /** Whether any process of the session can still run. Cheap enough to be polled. */
  isAlive(): boolean {
    if (this.#isOver()) return false;
    if (this.#members.some(stillRuns)) return true;
    const groups = this.#findGroups();
    if (this.#killedAtMs !== undefined) for (const group of groups) send(-group, 'SIGKILL');
    return groups.length > 0;
  }

  /**
   * The processes that can run and be signalled. Daemons are last, and otherwise the oldest is first. Empty where there
   * is no `/proc`.
   */
  members(): readonly Member[] {
    if (this.#findGroups().length === 0) return [];
    return this.#members
      .filter((each) => each.canRun && maySignal(each.pid))
      .sort(
        (a, b) =>
          Number(a.isDaemon) - Number(b.isDaemon) || a.startTicks - b.startTicks || a.pid - b.pid,
      );
  }

  /** Empty if no process can run any more. */
  #findGroups(): readonly number[] {
    const { id } = this.identity;
    if (this.#isOver()) return [];
    if (!hasProc) {
      this.#hasEnded = !send(-id, 0);
      return this.#hasEnded ? [] : [id];
    }
    const { all, visible } = this.#search();
    const found = [...visible, ...(canProcHide() ? this.#findHidden(visible) : [])];
    if (!found.some((each) => each.canRun && !each.isDaemon))
      found.push(...this.#findHiddenGroups(all, found));
    const killedForMs = performance.now() - (this.#killedAtMs ?? Infinity);
    const hidden = found.filter((each) => each.hiddenAtMs !== undefined && maySignal(each.pid));
    // The group of a hidden process is not certain.
    if (killedForMs >= 0) for (const { pid } of hidden) send(pid, 'SIGKILL');
    const isDead = (each: Member): boolean => killedForMs > deathMs && hidden.includes(each);
    // Keep the processes that have just ended, because their groups may still hold a child.
    this.#members = found.some((each) => each.canRun && !isDead(each)) ? found : [];
    this.#hasEnded = this.#members.length === 0 && !send(-id, 0);
    return [...new Set(this.#members.map(({ group }) => group))];
  }

  /**
   * A process can fork and end after `/proc` was listed and before its own entry is read. So an empty
   * result counts only once all new processes in a further listing are readable and belong to other
   * sessions.
   */
  #search(): { readonly all: readonly ProcessStat[]; readonly visible: readonly Member[] } {
    for (const [session, ticks] of this.#adopted)
      if ((readStat(session)?.startTicks ?? ticks) > ticks) this.#adopted.delete(session);
    const seen = new Set<string>();
    let all: readonly ProcessStat[] = [];
    let visible: readonly Member[] = [];
    for (let round = 0; round < roundsMax; round++) {
      // Read the youngest processes first, because they are the most likely to exit.
      const names = readdirSync('/proc').reverse();
      const fresh = names.filter((name) => !seen.has(name) && /^\d+$/.test(name));
      for (const name of fresh) seen.add(name);
      const stats = fresh.map((name) => readStat(Number(name)));
      const readable = stats.filter((each) => each !== undefined);
      const own = this.#ownAmong(readable);
      [all, visible] = [all.concat(readable), visible.concat(own)];
      if (own.some((each) => each.canRun && !each.isDaemon)) break;
      if (round > 0 && own.length === 0 && !stats.includes(undefined)) break;
    }
    return { all, visible };
  }

  /** Adopts sessions on the way. Their processes come after those that led to them. */
  #ownAmong(stats: readonly ProcessStat[]): readonly Member[] {
    const { id, mark, startTicks = 0 } = this.identity;
    // Most processes belong to sessions that are older than the command, or to the kernel.
    const isOlder = new Map([[0, true]]);
    const hasMark = ({ pid, session, startTicks: ticks }: ProcessStat): boolean => {
      if (mark === undefined || ticks < startTicks) return false;
      if (!isOlder.has(session))
        isOlder.set(session, (readStat(session)?.startTicks ?? Infinity) < startTicks);
      return isOlder.get(session) === false && fileLockLimitOf(pid) === mark;
    };
    const own = new Map<number, Member>();
    for (const stat of stats) {
      const isDaemon = stat.session !== id && !this.#adopted.has(stat.session);
      // Nothing waits for a process outside the session that cannot be ended.
      if (stat.session === id || ((!isDaemon || hasMark(stat)) && maySignal(stat.pid)))
        own.set(stat.pid, { ...stat, isDaemon });
    }
    const children = Map.groupBy(stats, ({ parent }) => parent);
    for (const parent of own.values()) {
      for (const { pid, session, startTicks: ticks } of children.get(parent.pid) ?? []) {
        if (own.has(pid) || session === parent.session) continue;
        if (!haveOtherUsers(pid, parent.pid) || !maySignal(pid)) continue;
        this.#adopted.set(session, ticks);
        for (const stat of stats)
          if (stat.session === session && maySignal(stat.pid))
            own.set(stat.pid, { ...stat, isDaemon: false });
      }
    }
    return [...own.values()];
  }

  /** The hidden ones among the first process, the earlier members, and the children of those that are visible. */
  #findHidden(visible: readonly Member[]): readonly Member[] {
    const { id, mark } = this.identity;
    const children = visible.flatMap((each) =>
      childrenOf(each.pid).map((pid) => ({ ...each, pid, parent: each.pid })),
    );
    const hidden = new Map<number, Member>();
    for (const each of [this.#hidden(id, id), ...this.#members, ...children]) {
      const { pid } = each;
      if (pid < 0 || readStat(pid) !== undefined || !maySignal(pid)) continue;
      // A process with a group of its own may have left the session. Only the daemons of a job may stay.
      const group = send(-pid, 0) ? pid : each.group;
      if (group !== each.group && mark === undefined) continue;
      hidden.set(pid, { ...each, group, name: 'hidden', hiddenAtMs: performance.now() });
    }
    return [...hidden.values()];
  }

  /** An empty search proves nothing while the kernel says that a group exists, unless zombies explain that. */
  #findHiddenGroups(all: readonly ProcessStat[], found: readonly Member[]): readonly Member[] {
    const { id } = this.identity;
    const earlier = [...this.#members, ...found].filter(({ isDaemon }) => !isDaemon);
    const groups = [...new Set([id, ...earlier.map(({ group }) => group)])].filter((group) =>
      group === id ? send(-id, 0) : maySignal(-group),
    );
    const nowMs = performance.now();
    const isOldZombie = ({ pid }: ProcessStat): boolean =>
      nowMs > (this.#zombies.get(pid) ?? nowMs) + reapMs;
    const hidden = groups.filter((group) => {
      const visible = all.filter((each) => each.group === group);
      if (visible.length === 0) return true;
      if (visible.some(({ canRun }) => canRun) || !canProcHide()) return false;
      for (const { pid } of visible) if (!this.#zombies.has(pid)) this.#zombies.set(pid, nowMs);
      if (!visible.some(isOldZombie)) return true;
      // Nobody reaps these zombies, so kill what they may conceal.
      send(-group, 'SIGKILL');
      return false;
    });
    return hidden.map((group) => this.#hidden(-group, group));
  }

  #hidden(pid: number, group: number): Member {
    const known = { pid, group, session: this.identity.id, hiddenAtMs: performance.now() };
    return { ...known, name: 'hidden', parent: 0, startTicks: 0, canRun: true, isDaemon: false };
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

/** Whether a process that was found is known to run still, in the same group and session. */
export function stillRuns({ group, hiddenAtMs, pid, session }: Member): boolean {
  if (hiddenAtMs !== undefined)
    return performance.now() < hiddenAtMs + hiddenPollMs && send(pid, 0);
  const now = readStat(pid);
  return now?.session === session && now.group === group && now.canRun;
}
