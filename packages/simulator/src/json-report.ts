/** The report that `--json` writes for a run. */
import { describeBreak } from './checks/broken-promise.ts';
import type { SimulationResult } from './run.ts';

/**
 * These fields are always present, so that a program that reads the report need not know which
 * scenario measures what.
 */
const figureNames = [
  'hopsP99',
  'hopsMax',
  'pushesPerNode',
  'lazyPushesPerNode',
  'repairPushesPerNode',
  'spreadMs',
  'atOnceShare',
  'idleFramesPerNodePerSecond',
  'idleBytesPerNodePerSecond',
  'changeBytesPerNode',
  'countMs',
  'convergedMs',
  'detectionMs',
  'falseSuspicions',
];

export function reportOf({ broken, figures, ...run }: SimulationResult): object {
  return {
    ...run,
    verdict: broken === undefined ? 'held' : 'broken',
    broken: broken === undefined ? null : describeBreak(broken),
    ...Object.fromEntries(figureNames.map((name) => [name, null])),
    ...figures,
  };
}
