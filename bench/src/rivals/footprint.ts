/** Measures all processes of some machines, so that Herald's guardian and Consul's agent count. */
import { readFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { runProgram, TestbedError, totalUsage, type ProcessUsage } from '@herald/testbed';
import { sum } from '../figures.ts';
import type { Service } from './service.ts';

export interface Footprint {
  readonly rssMiB: number;
  /** The part of `rssMiB` that is not mapped from a file, such as Node.js itself, which processes share. */
  readonly privateMiB: number;
  readonly cores: number;
}

/** The sum over the machines of `services`. */
export async function footprintOf(
  services: readonly Service[],
  seconds: number,
): Promise<Footprint> {
  const pids = (await Promise.all(services.map(pidsBeside))).flat();
  const before = await usageOf(pids);
  await delay(1_000 * seconds);
  const { rssMiB, cpuSeconds } = await usageOf(pids);
  const privateMiB = sum(await Promise.all(pids.map(privateMiBOf)));
  return { rssMiB, privateMiB, cores: (cpuSeconds - before.cpuSeconds) / seconds };
}

async function privateMiBOf(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8');
  return Number(/^RssAnon:\s+(\d+) kB$/m.exec(status)?.[1]) / 1_024;
}

async function pidsBeside({ machine }: Service): Promise<number[]> {
  const { stdout } = await runProgram(['ip', 'netns', 'pids', machine.name]);
  return stdout.trim().split('\n').map(Number);
}

async function usageOf(pids: readonly number[]): Promise<ProcessUsage> {
  const usage = await totalUsage(pids);
  if (usage === undefined) throw new TestbedError('failed', 'a process has ended at rest');
  return usage;
}
