/** Runs a small program and returns its output. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const execute = promisify(execFile);
/** Enough for a quick command on a busy machine. */
const timeoutMsDefault = 30_000;
/** Enough for the command lines of all processes of a desktop. */
const outputBytesMax = 2 ** 26;

interface ExecOptions {
  readonly env?: NodeJS.ProcessEnv | undefined;
  readonly cwd?: string;
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number;
}

/**
 * Resolves with the command's output. If the command fails, the error has the last line that it
 * printed.
 */
export async function run(
  { env, cwd, signal, timeoutMs = timeoutMsDefault }: ExecOptions,
  command: string,
  ...args: readonly string[]
): Promise<string> {
  try {
    const options = { env, cwd, signal, timeout: timeoutMs, maxBuffer: outputBytesMax };
    return (await execute(command, args, options)).stdout;
  } catch (error) {
    signal?.throwIfAborted();
    const failure = error as Error & { code?: unknown; killed?: boolean; stderr?: string };
    if (failure.code === 'ENOENT') throw new Error(`there is no ${command}`, { cause: error });
    if (failure.killed) throw new Error(`${command} did not end in time`, { cause: error });
    const output = (failure.stderr ?? '').trim() || failure.message;
    throw new Error(output.split('\n').at(-1), { cause: error });
  }
}
