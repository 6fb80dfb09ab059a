/** Whether this system can start any command. Minimal images, such as distroless ones, cannot. */
import { envProgram, shellProgram } from './exact-environment.ts';
import { findProgram, type ProgramProblem } from './find-program.ts';

/**
 * Reports a missing `sh` or `env`, which are needed to start any command; undefined if both exist.
 */
export async function launcherProblem(
  launchers: readonly string[] = [shellProgram, envProgram],
): Promise<ProgramProblem | undefined> {
  const found = await Promise.all(launchers.map((path) => findProgram(path, {})));
  const missing = launchers.filter((path) => !found.includes(path));
  if (missing.length === 0) return undefined;
  const message =
    `commands are started through ${missing.join(' and ')}, which this system lacks; ` +
    'use an image with a shell, or call createElector in a Node.js program';
  return { message, exitCode: 127 };
}
