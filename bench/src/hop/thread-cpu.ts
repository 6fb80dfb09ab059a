/** Reads the CPU time of a process from Linux's scheduler, because `totalUsage` counts in steps of 10 ms. */
import { readdirSync, readFileSync } from 'node:fs';
import { TestbedError } from '@herald/testbed';
import { sum } from '../figures.ts';

export function mainThreadUs(pid: number): number {
  return threadUs(pid, String(pid));
}

export function allThreadsUs(pid: number): number {
  return sum(readdirSync(`/proc/${pid}/task`).map((thread) => threadUs(pid, thread)));
}

function threadUs(pid: number, thread: string): number {
  try {
    return Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8')) / 1_000;
  } catch (cause) {
    const causes = 'it has ended, or this system has no /proc';
    throw new TestbedError('failed', `cannot read the CPU time of a process: ${causes}`, { cause });
  }
}
