import { eventually, type WaitLimits } from '../eventually.ts';
import type { EndedProgram } from './program.ts';

/**
 * Repeats a command until its result passes `isSo`. A timeout's error has the last output. It polls slowly, because
 * members rate-limit the requests of commands.
 */
export async function runUntil(
  what: string,
  run: () => Promise<EndedProgram>,
  isSo: (ended: EndedProgram) => boolean,
  limits: WaitLimits = {},
): Promise<void> {
  let last: EndedProgram | undefined;
  const probe = async (): Promise<boolean> => isSo((last = await run()));
  await eventually(what, probe, { pollMs: 500, ...limits }).catch((error: unknown) => {
    const output =
      last === undefined ? '' : `exit ${String(last.exit)}\n${last.stdout}\n${last.stderr}`;
    throw new Error(`${String(error)}\n${output}`, { cause: error });
  });
}
