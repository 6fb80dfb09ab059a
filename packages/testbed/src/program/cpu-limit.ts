/** Limits a program to a share of one core, as in a small container. */
import { TestbedError } from '../testbed-error.ts';
import { confine, type CpuQuota } from './cgroup.ts';
import type { Program } from './program.ts';

/** The default CPU period of Linux, and therefore of Docker and Kubernetes. */
const periodMs = 100;
/** Linux accepts no quota below a millisecond. */
const coresMin = 1 / periodMs;

/** The limit ends when it is disposed of, and the program keeps running. */
export interface CpuLimit extends AsyncDisposable {
  readonly method: 'cgroup v1' | 'cgroup v2' | 'stopping in turns';
}

/**
 * Limits the program with a cgroup if the system allows that, and otherwise by pausing and resuming
 * it in quick succession.
 *
 * @throws TestbedError `bad-input` unless `cores` is at least 0.01 and less than 1.
 */
export async function limitCpu(program: Program, cores: number): Promise<CpuLimit> {
  const cgroup = await confine(program.pid, quotaOf(cores));
  if (cgroup === undefined) return stopInTurns(program, cores);
  return {
    method: `cgroup v${cgroup.version}`,
    [Symbol.asyncDispose]: () => cgroup[Symbol.asyncDispose](),
  };
}

/**
 * Limits the program by pausing and resuming it, which needs no privileges. Unlike a cgroup, this
 * also pauses an idle program, and does not limit the program's children.
 */
export function stopInTurns(program: Program, cores: number): CpuLimit {
  const { runMs } = quotaOf(cores);
  let timer: NodeJS.Timeout;
  const run = (): void => {
    if (program.signal('SIGCONT')) timer = setTimeout(stop, runMs);
  };
  const stop = (): void => {
    if (program.signal('SIGSTOP')) timer = setTimeout(run, periodMs - runMs);
  };
  stop();
  return {
    method: 'stopping in turns',
    [Symbol.asyncDispose]: () => {
      clearTimeout(timer);
      program.signal('SIGCONT');
      return Promise.resolve();
    },
  };
}

function quotaOf(cores: number): CpuQuota {
  if (cores >= coresMin && cores < 1) return { runMs: cores * periodMs, periodMs };
  const rule = `must be at least ${coresMin} cores and less than 1`;
  throw new TestbedError('bad-input', `a CPU limit ${rule}, got ${cores}`);
}
