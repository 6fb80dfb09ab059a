/** `herald/testing`: an elector in memory and a real etcd, for the tests of programs that lead. */
import type { AllowUndefined } from '@herald/elector';
import type { InitClusterOptions } from '@herald/elector/init-cluster';
import type { TestEtcd, TestEtcdOptions } from '@herald/testbed/test-etcd';

export { createTestElector } from '@herald/elector/memory';
export type { TestElector, TestElectorOptions, TestRun } from '@herald/elector/memory';
export type { AllowUndefined, InitClusterOptions, TestEtcd, TestEtcdOptions };

/**
 * Starts a real, empty etcd on free ports of 127.0.0.1, and resolves when it answers. It finds the program as
 * `herald dev` does. The etcd keeps no process alive, and is removed with its data when this process or its test runner
 * ends, even by SIGKILL.
 */
export async function startTestEtcd(options?: TestEtcdOptions): Promise<TestEtcd> {
  // Loaded on demand, so that tests with the elector in memory do not pay for it.
  const testbed = await import('@herald/testbed/test-etcd');
  return testbed.startTestEtcd(options);
}

/**
 * Founds a cluster in etcd, as `herald init` does. Electors with keys wait for that, and those with `insecure` do not.
 */
export async function initCluster(options: AllowUndefined<InitClusterOptions>): Promise<void> {
  const elector = await import('@herald/elector/init-cluster');
  return elector.initCluster(options);
}
