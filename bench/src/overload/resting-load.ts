/** Decides from samples of CPU time when a fleet is back at its resting load. */

export interface CpuSample {
  readonly atMs: number;
  /** Since the processes began. */
  readonly cpuSeconds: number;
}

/** Long enough to even out rounds of gossip and garbage collections. */
const windowMs = 3_000;
/** The load at rest varies by this factor from one window to another. */
const restFactor = 1.5;
/** CPU time comes in ticks of 10 ms for each process, which matters in a small fleet. */
const slackCores = 0.03;

export function coresBetween(from: CpuSample, to: CpuSample): number {
  return (to.cpuSeconds - from.cpuSeconds) / ((to.atMs - from.atMs) / 1_000);
}

/**
 * The time from the first sample until the load is at rest and stays there; undefined if the last
 * window is still busy.
 */
export function backAtRestMs(samples: readonly CpuSample[], restCores: number): number | undefined {
  const windows = samples.flatMap((from) => {
    const to = samples.find(({ atMs }) => atMs - from.atMs >= windowMs);
    return to === undefined ? [] : [{ atMs: from.atMs, cores: coresBetween(from, to) }];
  });
  const lastBusy = windows.findLastIndex(
    ({ cores }) => cores > restFactor * restCores + slackCores,
  );
  const [first, calm] = [windows[0], windows[lastBusy + 1]];
  return first && calm && calm.atMs - first.atMs;
}
