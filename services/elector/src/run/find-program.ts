/** Checks whether a command can be started, long before it is due. */
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  openSync,
  readSync,
  statSync,
} from 'node:fs';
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
export function findProgram(name: string, env: NodeJS.ProcessEnv): string | undefined {
  return placesOf(name, env).find(isExecutable);
}

/** Why the program cannot be started; undefined if no problem is found. */
export function programProblem(name: string, env: NodeJS.ProcessEnv): ProgramProblem | undefined {
  const file = findProgram(name, env);
  if (file !== undefined) {
    const interpreter = interpreterOf(file);
    if (interpreter === undefined || existsSync(interpreter)) return undefined;
    const fix = interpreter.endsWith('\r')
      ? 'save it with Unix line ends'
      : 'correct its first line';
    const message = `${name} needs ${JSON.stringify(interpreter)}, which does not exist; ${fix}`;
    return { message, exitCode: 127 };
  }
  const found = name === '' ? undefined : placesOf(name, env).find((each) => existsSync(each));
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

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}

function interpreterOf(file: string): string | undefined {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(file, 'r');
    const start = Buffer.alloc(firstLineBytesMax);
    const text = start.toString('utf8', 0, readSync(descriptor, start));
    return /^#![ \t]*([^ \t\n]+)/.exec(text)?.[1];
  } catch {
    return undefined; // a program can be executable without being readable
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
