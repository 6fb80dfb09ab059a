/**
 * Checks whether a command can be started. A leader does so before each run of a job, so a slow disk
 * must not block the event loop, which renews the lease.
 */
import { access, constants, open, stat } from 'node:fs/promises';
import { resolve } from 'node:path';

/** What a shell searches if PATH is not set. */
const defaultPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** Linux reads at most this much of a script's first line. */
const firstLineBytesMax = 256;

export interface ProgramProblem {
  readonly message: string;
  /** As in a shell: 127 if it is not found, 126 if it cannot be executed. */
  readonly exitCode: 126 | 127;
}

/** The file that a shell would execute. */
export function findProgram(name: string, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  return firstThat(isExecutable, placesOf(name, env));
}

/** Why the program cannot be started; undefined if no problem is found. */
export async function programProblem(
  name: string,
  env: NodeJS.ProcessEnv,
): Promise<ProgramProblem | undefined> {
  const file = await findProgram(name, env);
  if (file !== undefined) {
    const interpreter = await interpreterOf(file);
    if (interpreter === undefined || (await exists(interpreter))) return undefined;
    const fix = interpreter.endsWith('\r')
      ? 'save it with Unix line ends'
      : 'correct its first line';
    const message = `${name} needs ${JSON.stringify(interpreter)}, which does not exist; ${fix}`;
    return { message, exitCode: 127 };
  }
  const found = name === '' ? undefined : await firstThat(exists, placesOf(name, env));
  if (found !== undefined) {
    return { message: `${found} is not an executable file; see chmod +x`, exitCode: 126 };
  }
  const message = name.includes('/')
    ? `${resolve(name)} does not exist`
    : `${JSON.stringify(name)} is not found in ${env['PATH'] ?? defaultPath}; give its full path`;
  return { message, exitCode: 127 };
}

function placesOf(
  name: string,
  { PATH: path = defaultPath }: NodeJS.ProcessEnv,
): readonly string[] {
  return name.includes('/') ? [name] : path.split(':').map((folder) => resolve(folder, name));
}

async function firstThat(
  fits: (file: string) => Promise<boolean>,
  files: readonly string[],
): Promise<string | undefined> {
  for (const file of files) if (await fits(file)) return file;
  return undefined;
}

function exists(file: string): Promise<boolean> {
  return access(file).then(
    () => true,
    () => false,
  );
}

async function isExecutable(file: string): Promise<boolean> {
  try {
    await access(file, constants.X_OK);
    return (await stat(file)).isFile();
  } catch {
    return false;
  }
}

async function interpreterOf(file: string): Promise<string | undefined> {
  try {
    await using handle = await open(file, 'r');
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(firstLineBytesMax));
    return /^#![ \t]*([^ \t\n]+)/.exec(buffer.toString('utf8', 0, bytesRead))?.[1];
  } catch {
    return undefined; // a program can be executable without being readable
  }
}
