/**
 * Shows a missing command before a takeover needs it. The elector stays a candidate, because the program may be
 * installed, or its disk mounted, by then.
 */
import type { CandidacyRuntime } from '../candidacy-runtime.ts';
import type { ElectorClock } from '../time/clock.ts';
import { publicTextOf, type ProgramProblem } from './find-program.ts';

const lookEveryMs = { found: 60_000, missing: 10_000 } as const;

interface Watching {
  /** The result of the look at the start. */
  readonly problem: ProgramProblem | undefined;
  readonly look: () => Promise<ProgramProblem | undefined>;
  readonly clock: Pick<ElectorClock, 'sleep'>;
  readonly signal: AbortSignal;
}

/** One look follows the other, so a disk that hangs takes one thread, and the last result stands. */
export async function watchCommand(
  candidacy: Pick<CandidacyRuntime, 'campaign' | 'conditions' | 'election'>,
  { clock, look, problem: first, signal }: Watching,
): Promise<void> {
  const { conditions, election } = candidacy;
  for (let problem = first; ;) {
    const fullText = `it cannot start its command: ${problem?.message ?? ''}`;
    if (problem === undefined) conditions.clear('COMMAND_MISSING', election);
    else conditions.set('COMMAND_MISSING', { election, text: publicTextOf(problem), fullText });
    await clock.sleep(problem === undefined ? lookEveryMs.found : lookEveryMs.missing, signal);
    if (signal.aborted) return;
    // A deployment may remove the files of a command that is running.
    if (problem !== undefined || candidacy.campaign.state !== 'leading') problem = await look();
  }
}
