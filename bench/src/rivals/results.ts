/** The raw results: one line of JSON for each, which a lane appends at once. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import type { EventName } from './events.ts';
import type { Footprint } from './footprint.ts';
import type { Outcome } from './judge.ts';
import type { SystemName } from './systems.ts';

export interface EventResult extends Outcome {
  readonly system: SystemName;
  readonly event: EventName;
  /** Set if the lane did not recover. The outcome is then a lower bound. */
  readonly failure: string | undefined;
  /** Whether its system had the machine to itself. */
  readonly isAlone: boolean;
  /** The machine's load average over one minute. */
  readonly load: number;
}

export interface RestResult {
  readonly system: SystemName;
  readonly event: 'rest';
  readonly replicas: Footprint;
  readonly store: Footprint;
}

export type Result = EventResult | RestResult;

export const trialsOf = (results: readonly Result[]) =>
  results.filter((each) => each.event !== 'rest');

export function appendResult(file: string, result: Result): void {
  appendFileSync(file, `${JSON.stringify(result)}\n`);
}

export function readResults(file: string): Result[] {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  return lines.map((line) => JSON.parse(line) as Result);
}
