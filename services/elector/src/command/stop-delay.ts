/**
 * `herald elector` cannot see the work of its service, so a fixed wait replaces waiting for that
 * work in a planned change (P12).
 */
import { aborted } from '@herald/program';
import type { Candidacy } from '../candidacy.ts';
import { processClock } from '../time/clock.ts';

/** The hand-over's limit must outlast the wait, whose timer starts a moment later. */
const marginMs = 250;

export const stopTimeoutMsFor = (delayMs: number): number => delayMs + marginMs;

/**
 * Keeps each leadership for `delayMs` after it has stopped admitting new work, unless it is lost.
 * Resolves when the elector has closed.
 */
export async function delayHandOvers(candidacy: Candidacy, delayMs: number): Promise<void> {
  for await (const term of candidacy.terms()) {
    const work = term.begin('delay');
    await aborted(term.open.signal);
    await processClock.sleep(delayMs, term.held.signal);
    work.end();
  }
}
