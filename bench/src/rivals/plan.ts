/** Decides which trials are still missing, and which of them need the machine to themselves. */
import { median } from '../figures.ts';
import { callers, type CallerName } from './callers.ts';
import type { EventName } from './events.ts';
import { trialsOf, type Result } from './results.ts';
import { systems, type System, type SystemName } from './systems.ts';

/** Other lanes add tenths of a second to an outage, which would distort one that is shorter than this. */
const shortOutageMs = 2_000;

export interface Plan {
  readonly caller: CallerName;
  readonly events: readonly EventName[];
  readonly repeats: number;
}

/**
 * The steps that a system's lane still has to take, either alone or beside other lanes. They keep the order of the
 * events, in which the store's fault is last, because a rival's watch can take many seconds to return, and would miss a
 * SIGTERM.
 */
export function missingSteps(
  { caller, events, repeats }: Plan,
  name: SystemName,
  results: readonly Result[],
  isAlone: boolean,
): Result['event'][] {
  const { only = events, short = [] }: System = systems[name];
  const possible: readonly EventName[] = callers[caller].events;
  const own = results.filter(({ system }) => system === name);
  const doneOf = (event: EventName, wasAlone: boolean) =>
    trialsOf(own).filter((each) => each.event === event && each.isAlone === wasAlone);
  const needsMachine = (event: EventName): boolean => {
    if (caller !== 'light' || event === 'sigterm' || short.includes(event)) return true;
    const outagesMs = doneOf(event, false).map(({ outageMs }) => outageMs);
    return outagesMs.length > 0 && median(outagesMs) < shortOutageMs;
  };
  const trials = events
    .filter((event) => possible.includes(event) && only.includes(event))
    .filter((event) => needsMachine(event) === isAlone)
    .flatMap((event) =>
      Array.from({ length: repeats - doneOf(event, isAlone).length }, () => event),
    );
  const lacksRest = caller === 'light' && !own.some(({ event }) => event === 'rest');
  return lacksRest && !isAlone ? ['rest', ...trials] : trials;
}
