/** Runs third-party tools that check the files in `deploy/`. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ownBuild } from './earlier-build.ts';

export const deployFolder = join(ownBuild.folder, 'deploy');

const run = promisify(execFile);

/**
 * Resolves with the program's output. An error includes it too, because some programs report errors on standard output.
 */
export async function runTool(
  program: string,
  args: readonly string[],
  env = process.env,
): Promise<string> {
  const { stdout } = await run(program, args, { env }).catch((error: unknown) => {
    const { message, stdout: printed = '' } = error as Error & { readonly stdout?: string };
    throw new Error(`${message}\n${printed}`);
  });
  return stdout;
}

/** Why a test that needs this program is not run; undefined if the program is there. */
export function whyMissing(program: string, ...harmless: string[]): Promise<string | undefined> {
  return runTool(program, harmless).then(
    () => undefined,
    (error: unknown) => {
      const [why] = String(error).split('\n', 1);
      return `NOT RUN, since ${program} cannot be run (${why ?? ''})`;
    },
  );
}
