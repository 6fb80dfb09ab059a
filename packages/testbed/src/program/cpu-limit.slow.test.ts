import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { eventually } from '../eventually.ts';
import { needsLinux } from '../platform.ts';
import { confine, cpuCgroupIn } from './cgroup.ts';
import { limitCpu, stopInTurns } from './cpu-limit.ts';
import { totalUsage } from './processes.ts';
import { startProgram } from './program.ts';

const busy = ['sh', '-c', 'while :; do :; done'];
const quota = { runMs: 10, periodMs: 100 };
const notAllowed = 'this user may not create a cgroup with a CPU quota';

/** The share of a core that a process gets, measured over its next 0.1 s of CPU time. */
async function coresOf(pid: number): Promise<number> {
  const used = async (): Promise<number> => (await totalUsage([pid]))?.cpuSeconds ?? NaN;
  const [startMs, before] = [performance.now(), await used()];
  await eventually('the program to use CPU', async () => (await used()) - before >= 0.1);
  return ((await used()) - before) / ((performance.now() - startMs) / 1_000);
}

describe('a CPU limit', { skip: needsLinux('the CPU time of a process') }, () => {
  for (const limit of [limitCpu, stopInTurns]) {
    it(`by ${limit.name} slows a busy program down, and lets it continue when the limit ends`, async () => {
      await using program = startProgram(busy);
      {
        await using limited = await limit(program, 0.05);
        const cores = await coresOf(program.pid);
        // Far above the limit, because a busy machine delays the signal that ends a turn.
        assert.ok(cores < 0.4, `${cores} cores with ${limited.method}`);
      }
      assert.ok((await coresOf(program.pid)) > 0);
    });
  }

  it('must be a share of one core', async () => {
    await using program = startProgram(['sleep', '1000']);
    for (const cores of [0, 1, NaN])
      await assert.rejects(limitCpu(program, cores), { code: 'bad-input' });
  });
});

describe('a cgroup', () => {
  it('is removed when it is disposed of, and its process returns to ours', async (test) => {
    await using program = startProgram(['sleep', '1000']);
    await using cgroup = await confine(program.pid, quota);
    if (cgroup === undefined) {
      test.skip(notAllowed);
      return;
    }
    const cgroupsOf = (pid: number) => readFile(`/proc/${pid}/cgroup`, 'utf8');
    assert.notEqual(await cgroupsOf(program.pid), await cgroupsOf(process.pid));
    await cgroup[Symbol.asyncDispose]();
    assert.equal(existsSync(cgroup.path), false);
    assert.equal(await cgroupsOf(program.pid), await cgroupsOf(process.pid));
  });

  for (const signal of ['SIGINT', 'SIGKILL'] as const) {
    it(`is removed when its owner ends with ${signal}`, async (test) => {
      const url = (path: string) => JSON.stringify(new URL(path, import.meta.url).href);
      const script = `
        const { startProgram } = await import(${url('./program.ts')});
        const { confine } = await import(${url('./cgroup.ts')});
        const cgroup = await confine(startProgram(['sleep', '1000']).pid, ${JSON.stringify(quota)});
        console.log(JSON.stringify({ msg: 'confined', path: cgroup?.path }));`;
      await using owner = startProgram([process.execPath, '--input-type=module', '-e', script]);
      const { path } = await owner.logged('confined');
      if (typeof path !== 'string') {
        test.skip(notAllowed);
        return;
      }
      assert.ok(existsSync(path));
      owner.signal(signal);
      await eventually('the cgroup to be removed', () => !existsSync(path));
    });
  }

  it('is found under v1 and v2, even in a container that sees only its own', () => {
    const unified = '30 24 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw,nsdelegate';
    const split = [
      '31 24 0:27 /docker/a /sys/fs/cgroup/cpuset ro - cgroup cgroup rw,cpuset',
      '32 24 0:28 /docker/a /sys/fs/cgroup/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct',
      unified,
    ].join('\n');
    assert.deepEqual(cpuCgroupIn('0::/user.slice\n', unified), {
      version: 2,
      path: '/sys/fs/cgroup/user.slice',
    });
    assert.deepEqual(cpuCgroupIn('3:cpuset:/\n2:cpu,cpuacct:/docker/a/b\n0::/\n', split), {
      version: 1,
      path: '/sys/fs/cgroup/cpu,cpuacct/b',
    });
    assert.equal(cpuCgroupIn('2:cpu,cpuacct:/elsewhere\n', split), undefined);
    assert.equal(cpuCgroupIn('', ''), undefined);
  });
});
