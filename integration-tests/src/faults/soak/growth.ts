/**
 * Decides whether the resource use of a process grows. A line is fitted by least squares to its readings after the
 * warm-up, and the growth is the rise of that line from the first reading to the last. Growth counts if it exceeds both
 * the normal variation of a Node process (`floor`) and three standard errors.
 */
import type { HeldResources } from '../../test-support/programs/process-usage.ts';

/** The first third of the readings is ignored, because code is compiled, caches fill and links form during it. */
const warmUpShare = 1 / 3;
const readingsMin = 8;
const errorsMax = 3;
const bytesPerMiB = 1024 * 1024;

export interface Reading {
  readonly atMs: number;
  readonly usage: HeldResources;
  /** The event-loop delay (p99) of an idle process at the same time, which shows the delay that the machine causes. */
  readonly backgroundDelayMs: number;
}

/** The measures, each with its reader and the smallest growth that is reported. */
export const measures = {
  'live memory, MiB': { floor: 4, read: ({ usage }: Reading) => usage.liveBytes / bytesPerMiB },
  // This varies far less than the heap, whose noise would hide its growth.
  'outside the heap, MiB': {
    floor: 1,
    read: ({ usage }: Reading) => usage.bufferBytes / bytesPerMiB,
  },
  // The number of connections varies.
  handles: { floor: 8, read: ({ usage }: Reading) => usage.resources },
  descriptors: { floor: 8, read: ({ usage }: Reading) => usage.descriptors ?? 0 },
  'event-loop delay (p99), ms': {
    floor: 100,
    read: ({ usage, backgroundDelayMs }: Reading) =>
      Math.max(0, usage.loopDelayMs.p99 - backgroundDelayMs),
  },
} as const;

export type Measure = keyof typeof measures;
const measureNames = Object.keys(measures) as readonly Measure[];

export interface Growth {
  readonly measure: Measure;
  readonly gained: number;
  readonly allowed: number;
}

/** The growth of each measure, or undefined if the process ran too briefly to be judged. */
export function growthOf(readings: readonly Reading[]): readonly Growth[] | undefined {
  const judged = readings.slice(Math.ceil(readings.length * warmUpShare));
  if (judged.length < readingsMin) return undefined;
  return measureNames.map((measure) => {
    const { floor, read } = measures[measure];
    const points = judged.map((reading) => ({ x: reading.atMs, y: read(reading) }));
    const { gained, standardError } = fit(points);
    return { measure, gained, allowed: Math.max(floor, errorsMax * standardError) };
  });
}

export function isGrowing({ gained, allowed }: Growth): boolean {
  return gained > allowed;
}

interface Sample {
  readonly x: number;
  readonly y: number;
}

interface Fit {
  readonly gained: number;
  readonly standardError: number;
}

/** The rise of the least-squares line over the points, and its standard error. */
function fit(points: readonly Sample[]): Fit {
  const mean = (values: readonly number[]): number =>
    values.reduce((sum, value) => sum + value, 0) / values.length;
  const meanX = mean(points.map(({ x }) => x));
  const meanY = mean(points.map(({ y }) => y));
  const varianceX = mean(points.map(({ x }) => (x - meanX) ** 2));
  const covariance = mean(points.map(({ x, y }) => (x - meanX) * (y - meanY)));
  const slope = varianceX === 0 ? 0 : covariance / varianceX;
  const offs = points.map(({ x, y }) => (y - meanY - slope * (x - meanX)) ** 2);
  const span = (points.at(-1)?.x ?? 0) - (points[0]?.x ?? 0);
  // A line through n points leaves n - 2 degrees of freedom. The slope's variance is the residual variance divided by
  // the spread of x.
  const variance = mean(offs) / (points.length - 2);
  const slopeError = varianceX === 0 ? 0 : Math.sqrt(variance / varianceX);
  return { gained: slope * span, standardError: slopeError * span };
}
