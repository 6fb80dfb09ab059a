/** Runs a small program to its end, for what it prints. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const execute = promisify(execFile);
/** For a question that a program answers at once, on a busy machine. */
const timeoutMsDefault = 30_000;

export interface ExecOptions {
  readonly env?: NodeJS.ProcessEnv | undefined;
  readonly cwd?: string;
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number;
}

/** What the command printed. Throws an error with the last line that it printed when it fails. */
export async function run(
  { env, cwd, signal, timeoutMs = timeoutMsDefault }: ExecOptions,
  command: string,
  ...args: readonly string[]
): Promise<string> {
  try {
    return (await execute(command, args, { env, cwd, signal, timeout: timeoutMs })).stdout;
  } catch (error) {
    signal?.throwIfAborted();
    const failure = error as Error & { code?: unknown; killed?: boolean; stderr?: string };
    if (failure.code === 'ENOENT') throw new Error(`there is no ${command}`, { cause: error });
    if (failure.killed) throw new Error(`${command} did not end in time`, { cause: error });
    const output = (failure.stderr ?? '').trim() || failure.message;
    throw new Error(output.split('\n').at(-1), { cause: error });
  }
}
