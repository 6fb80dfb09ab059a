/**
 * A shell that kills a session when all processes that hold its input have ended, even by SIGKILL. It outlives a
 * clean-up of all Node processes, and a lack of memory that keeps a guardian from starting.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Writable } from 'node:stream';
import type { SessionIdentity } from './process-session.ts';

/**
 * Each line names the present session, or is empty. The search is that of `process-session.ts`, and also halts each
 * group before it kills any. Its rounds find the command's processes, their children of another user, and the sessions
 * of those.
 */
const script = `trap '' HUP INT QUIT TERM USR1 USR2
last=; while read -r line; do last=$line; done
set -- $last; id=$1 ticks=$2 mark=$3
[ -n "$id" ] || exit
fields() { read -r stat <"$1/stat" && stat=\${stat##*) }; }
owner() { while read -r key uid rest; do [ "$key" != Uid: ] || return 0; done <"$1/status"; return 1; }
[ -n "$ticks" ] && fields "/proc/$id" && set -- $stat && [ "\${20}" != "$ticks" ] && exit
kill -s STOP -- "-$id"
sids=" $id " pids=' ' groups=-$id
trap 'for each in $groups; do kill -s KILL -- "$each"; done' EXIT
[ -n "$ticks" ] || exit
marked=; [ -z "$mark" ] || marked=$(grep -ls "^Max file locks  *$mark " /proc/[0-9]*/limits)
for round in 1 2 3; do for each in /proc/[0-9]*; do
  case $pids in *" $each "*) continue ;; esac
  fields "$each" && set -- $stat || continue
  case $sids$marked in *" $4 "* | *"$each/"*) ;; *)
    case $pids in *" /proc/$2 "*) ;; *) continue ;; esac
    owner "/proc/$2" && above=$uid && owner "$each" && [ "$uid" != "$above" ] || continue
    sids="$sids$4 " ;;
  esac
  kill -s STOP -- "-$3"; pids="$pids$each " groups="-$3 $groups"
done; done`;

export class Sweeper implements AsyncDisposable {
  readonly #onReplaced: () => void;
  #shell: ChildProcess | undefined;
  #input: Writable | undefined;
  #line = '';
  #isClosed = false;

  /** @param onReplaced Called if the shell was killed. Other processes then hold the input of the former one. */
  constructor(onReplaced = (): void => undefined) {
    this.#onReplaced = onReplaced;
  }

  /**
   * Starts the shell if none runs. Undefined if that fails. A child that inherits the input delays the sweep until its
   * own end.
   */
  open(): Writable | undefined {
    if (this.#input !== undefined || this.#isClosed) return this.#input;
    const ignore = (): void => undefined;
    try {
      // Its arguments lack the words that `pkill -f` is given to end Herald or Node, or `pgrep -f` to find a service.
      const shell = spawn('/bin/sh', ['-c', 'eval "$SWEEP"', 'lease-sweeper'], {
        cwd: '/',
        env: { ...process.env, SWEEP: script },
        detached: true, // out of the reach of Ctrl-C
        stdio: ['pipe', 'ignore', 'ignore'],
      }).on('error', ignore);
      if (shell.pid === undefined) return undefined;
      shell.once('exit', (code) => {
        this.#shell = this.#input = undefined;
        if (code === null && this.open() !== undefined) this.#onReplaced();
      });
      shell.unref();
      this.#shell = shell;
      this.#input = shell.stdin.on('error', ignore);
      this.#input.write(`${this.#line}\n`);
    } catch {
      // The system is short of processes or descriptors. The next call tries again.
    }
    return this.#input;
  }

  /** @returns Whether a shell watches. */
  watch(session: SessionIdentity | undefined): boolean {
    this.#line = [session?.id, session?.startTicks, session?.startTicks && session.mark].join(' ');
    this.#input?.write(`${this.#line}\n`);
    return this.open() !== undefined;
  }

  /**
   * Waits for the shell, because a container without an init would keep it as a zombie. Other holders of its input have
   * to end.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    // `end` would also close the input for the children that share it.
    this.#input?.destroy();
    if (this.#shell === undefined) return;
    this.#shell.ref();
    await once(this.#shell, 'exit');
  }
}
