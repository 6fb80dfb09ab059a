/**
 * Cleans up everything that this process started when it ends, even by SIGKILL.
 *
 * The watchdog is a small `sh` that reads a pipe to which only we write. When we end for any
 * reason, it reads end of file and carries out its latest list of duties: it kills processes and
 * removes containers, folders and cgroups. Each line holds all duties, so a line that our death
 * cuts short changes nothing.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import type { Writable } from 'node:stream';

export type Duty =
  /** Kill the process group that this process leads (it was spawned `detached`). */
  | { readonly kind: 'process'; readonly pid: number }
  | { readonly kind: 'directory'; readonly path: string }
  | { readonly kind: 'cgroup'; readonly path: string }
  | { readonly kind: 'container'; readonly name: string };

export interface DutyHandle {
  /** Cancels the duty. Call it once the process, folder, cgroup or container is gone. */
  release(): void;
}

/**
 * `rm` is repeated because a process that was just killed may still be writing its last file. Cgroups come last,
 * because only an empty one can be removed.
 */
const script = `
trap '' HUP INT TERM PIPE
duties=
while IFS= read -r line; do duties=$line; done
IFS=$(printf '\\t')
set -f
for duty in $duties; do
  value=\${duty#*:}
  case $duty in
    process:*) kill -s KILL -- "-$value" ;;
    container:*) docker rm --force --volumes "$value" ;;
    directory:*)
      attempts=0
      while rm -rf -- "$value"; [ -e "$value" ] && [ $attempts -lt 50 ]; do
        attempts=$((attempts + 1))
        sleep 0.1
      done ;;
  esac
done
for duty in $duties; do
  value=\${duty#*:}
  case $duty in
    cgroup:*)
      attempts=0
      while rmdir -- "$value"; [ -e "$value" ] && [ $attempts -lt 50 ]; do
        attempts=$((attempts + 1))
        sleep 0.1
      done ;;
  esac
done
`;

const duties = new Set<string>();
let watchdog: { readonly process: ChildProcess; readonly pipe: Writable } | undefined;

/** Has the watchdog do `duty` if this process ends before `release` is called. */
export function watchOver(duty: Duty): DutyHandle {
  const value =
    duty.kind === 'process' ? duty.pid : duty.kind === 'container' ? duty.name : duty.path;
  const text = `${duty.kind}:${value}`;
  if (/[\t\n]/.test(text)) throw new TypeError(`a duty may not hold a tab or newline: ${text}`);
  duties.add(text);
  sendDuties();
  return {
    release: () => {
      if (duties.delete(text)) sendDuties();
    },
  };
}

/** Process id of the watchdog; undefined before the first duty. */
export function watchdogPid(): number | undefined {
  return watchdog?.process.pid;
}

/** Newest first: a process is killed before the folder that it writes to is removed. */
function sendDuties(): void {
  watchdog ??= startWatchdog();
  watchdog.pipe.write(`${[...duties].reverse().join('\t')}\n`);
}

function startWatchdog(): NonNullable<typeof watchdog> {
  const child = spawn('sh', ['-c', script], {
    cwd: '/',
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  const pipe: Writable & { unref?: () => void } = child.stdin;
  const started = { process: child, pipe };
  child.on('exit', () => {
    if (watchdog !== started) return;
    // The watchdog was killed, so start another one.
    watchdog = undefined;
    if (duties.size > 0) sendDuties();
  });
  child.on('error', (cause) => {
    throw new Error('cannot start sh, without which processes could be left behind', { cause });
  });
  // A broken pipe means that the watchdog has ended, which 'exit' deals with.
  pipe.on('error', () => undefined);
  // Neither the watchdog nor its pipe may keep this process running.
  child.unref();
  pipe.unref?.();
  return started;
}
