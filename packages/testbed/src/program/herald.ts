/**
 * Starts `herald` as its users do. It is treated like any other program, and none of its code is
 * imported.
 */
import { mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { eventually } from '../eventually.ts';
import { Program, type EndedProgram, type ProgramOptions } from './program.ts';
import { watchOver, type DutyHandle } from './watchdog.ts';

/**
 * Extra environment variables. The test's own variables for Herald, etcd and Node are not passed
 * on.
 */
type Variables = Readonly<Record<string, string>>;

interface HeraldOptions extends Omit<ProgramOptions, 'env'> {
  /** The program of another build; default: this one's. */
  readonly program?: string | undefined;
}

/**
 * The path of this build's `herald`. If the tests have built the package for publishing, its
 * program is used, because it starts in half the time.
 */
export function heraldProgram(): string {
  return process.env['HERALD_TEST_PROGRAM'] ?? fileURLToPath(import.meta.resolve('herald/program'));
}

/** A `herald` process. It runs in its own empty folder, which also receives its temporary files. */
class HeraldProgram extends Program {
  readonly #folder: string;
  readonly #watch: DutyHandle;

  constructor(words: readonly string[], env: Variables, options: HeraldOptions) {
    const folder = mkdtempSync(join(tmpdir(), 'herald-test-'));
    const watch = watchOver({ kind: 'directory', path: folder });
    const path = options.program ?? heraldProgram();
    super([process.execPath, path, ...words], {
      name: `herald ${words[0] ?? ''}`,
      cwd: folder,
      ...options,
      // Tests run in plain text, unless they say otherwise.
      env: {
        ...plainEnvironment(),
        HERALD_INSECURE: 'true',
        TMPDIR: folder,
        XDG_CONFIG_HOME: folder,
        ...env,
      },
    });
    this.#folder = folder;
    this.#watch = watch;
  }

  /**
   * Kills the program if it still runs, and waits until none of its processes and files are left.
   */
  override async [Symbol.asyncDispose](): Promise<void> {
    try {
      await super[Symbol.asyncDispose]();
      const isGone = (): boolean => !isSomewhere(`TMPDIR=${this.#folder}`);
      await eventually(`no process of ${this.name} to be left`, isGone);
      const isEmpty = async (): Promise<boolean> => (await readdir(this.#folder)).length === 0;
      await eventually(`no file of ${this.name} to be left`, isEmpty);
    } finally {
      await rm(this.#folder, { recursive: true, force: true });
      this.#watch.release();
    }
  }
}

export function startHerald(
  words: readonly string[],
  env: Variables = {},
  options: HeraldOptions = {},
): Program {
  return new HeraldProgram(words, env, options);
}

/** Runs `herald` to its end, and makes sure that it leaves no process or file behind. */
export async function runHerald(...command: Parameters<typeof startHerald>): Promise<EndedProgram> {
  await using program = startHerald(...command);
  await program.ended();
  return program;
}

function plainEnvironment(): NodeJS.ProcessEnv {
  const isSetting = /^(HERALD|ETCD|ETCDCTL|NODE)_/;
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !isSetting.test(name)));
}

/** Whether any process has this variable. Descendants inherit it, so this also finds orphans. */
function isSomewhere(variable: string): boolean {
  // Only Linux has /proc. On other systems, leftover files are detected, but leftover processes are
  // not.
  if (process.platform !== 'linux') return false;
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return pids.some((pid) => environmentOf(pid).includes(variable));
}

/** Synchronous, because hundreds of promises would cost more than the reads. */
function environmentOf(pid: string): readonly string[] {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0');
  } catch {
    // The process has ended, or belongs to another user.
    return [];
  }
}
