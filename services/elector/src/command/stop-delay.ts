/**
 * `herald elector` cannot see the work of its service, so in a hand-over it waits for a fixed
 * time instead (P12).
 */
import { aborted } from '@herald/program';
import type { Candidacy } from '../candidacy.ts';
import { processClock } from '../time/clock.ts';

/**
 * Added to the hand-over's time limit. That limit must outlast the fixed wait, whose timer starts a
 * moment later.
 */
const marginMs = 250;

export const stopTimeoutMsFor = (delayMs: number): number => delayMs + marginMs;

/**
 * Holds each leadership for another `delayMs` after it has stopped admitting new work, unless the
 * leadership is lost first. Resolves when the elector has closed.
 */
export async function delayHandOvers(candidacy: Candidacy, delayMs: number): Promise<void> {
  for await (const term of candidacy.terms()) {
    const work = term.begin('delay');
    await aborted(term.open.signal);
    await processClock.sleep(delayMs, term.held.signal);
    work.end();
  }
}
