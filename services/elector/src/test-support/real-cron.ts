/**
 * Debian's cron, with a clock that stands still until the test sets it. It has a mount namespace of its own, so it
 * neither reads nor changes the crontabs of this machine.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { eventually, startProgram } from '@herald/testbed';

const cron = '/usr/sbin/cron';
/** Reading this file is far cheaper than searching all processes after each simulated minute. */
const childrenFile = (pid: number): string => `/proc/${pid}/task/${pid}/children`;

/** Why cron cannot run here; undefined if it can. */
export function whyNoCron(): string | undefined {
  if (process.getuid?.() !== 0) return 'NOT RUN, since only root can start cron';
  const canRun = (program: string, ...args: string[]): boolean =>
    spawnSync(program, args).status === 0;
  if (
    !existsSync('/etc/debian_version') ||
    !existsSync(cron) ||
    !canRun('faketime', '-f', '+0', 'true')
  ) {
    return "NOT RUN, since Debian's cron or faketime is missing (.ci/install-tools)";
  }
  if (!existsSync(childrenFile(process.pid))) return 'NOT RUN, since /proc does not list children';
  return canRun('unshare', '--mount', 'true')
    ? undefined
    : 'NOT RUN, since there are no mount namespaces';
}

/** Runs in the folder of the test. The rules of PAM are replaced because those of Debian fail in containers. */
const enterScript = `
set -e
for folder in /var/spool/cron/crontabs /etc/cron.d /run; do mount -t tmpfs cron $folder; done
mount --bind /dev/null /etc/crontab
printf '%s required pam_permit.so\\n' auth account session >pam
mount --bind pam /etc/pam.d/cron
crontab crontab
mount -t tmpfs cron /dev/shm
library=$(faketime -f +0 printenv LD_PRELOAD)
exec env LD_PRELOAD="$library" FAKETIME_TIMESTAMP_FILE="$PWD/time" FAKETIME_FMT=%s FAKETIME_NO_CACHE=1 NO_FAKE_STAT=1 ${cron} -f -L 0`;

interface RealCron extends AsyncDisposable {
  /**
   * Sets cron's clock, and resolves when all jobs of that minute have ended. The jobs themselves
   * see the real time.
   *
   * @param atMs Must be more than three hours after the previous visit, because after a shorter
   *   jump cron runs the jobs that it missed.
   */
  visit(atMs: number): Promise<void>;
}

/** @param folder The jobs' home folder. */
export async function startCron(folder: string, crontab: string): Promise<RealCron> {
  const marks = join(folder, 'marks');
  const setClock = async (atMs: number): Promise<void> => {
    await writeFile(join(folder, 'time.new'), `${atMs / 1_000}\n`);
    await rename(join(folder, 'time.new'), join(folder, 'time'));
  };
  await mkdir(marks);
  // Cron starts the jobs of a minute in a row, so all have begun when the first and the last have.
  const [first, last] = ['first', 'last'].map((name) => `* * * * * : >marks/${name}`);
  const lines = [`HOME=${folder}`, '@reboot : >marks/ready', first, crontab, last, ''];
  await writeFile(join(folder, 'crontab'), lines.join('\n'));
  await setClock(Date.UTC(2020, 0));
  const program = startProgram(['unshare', '--mount', 'sh', '-c', enterScript], {
    name: 'cron',
    cwd: folder,
    env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', TZ: 'UTC' },
  });
  const untilJobsEnd = async (...names: readonly string[]): Promise<void> => {
    const haveBegun = async (): Promise<boolean> => {
      if (!program.isRunning) throw new Error(program.describeEnd());
      // The signal wakes cron, whose sleep follows the real clock.
      program.signal('SIGCHLD');
      return (await readdir(marks)).length === names.length;
    };
    await eventually('cron to start its jobs', haveBegun);
    await eventually(
      'the jobs to end',
      () => readFileSync(childrenFile(program.pid), 'utf8') === '',
    );
    for (const name of names) await rm(join(marks, name));
  };
  try {
    await untilJobsEnd('ready');
  } catch (error) {
    await program[Symbol.asyncDispose]();
    throw error;
  }
  return {
    visit: async (atMs) => {
      await setClock(atMs);
      await untilJobsEnd('first', 'last');
    },
    [Symbol.asyncDispose]: () => program[Symbol.asyncDispose](),
  };
}
