/** `herald/testing`: an elector in memory and a real etcd, for the tests of programs that lead. */
import type { AllowUndefined } from '@herald/elector';
import type { InitClusterOptions } from '@herald/elector/init-cluster';
import type { TestEtcd, TestEtcdOptions } from '@herald/testbed/test-etcd';

export { createTestElector } from '@herald/elector/memory';
export type { TestElector, TestElectorOptions, TestRun } from '@herald/elector/memory';
export type { AllowUndefined, InitClusterOptions, TestEtcd, TestEtcdOptions };

/**
 * Starts a real, empty etcd on free ports of 127.0.0.1, and resolves when it answers. It finds the
 * etcd binary as `herald dev` does. etcd does not keep your process alive. It is stopped and its data
 * deleted when your process or its test runner exits, even by SIGKILL.
 */
export async function startTestEtcd(options?: TestEtcdOptions): Promise<TestEtcd> {
  // Loaded on demand, so that tests with the elector in memory do not pay for it.
  const testbed = await import('@herald/testbed/test-etcd');
  return testbed.startTestEtcd(options);
}

/**
 * Initialises a cluster in etcd, as `herald init` does. Electors with keys do not lead until then.
 * Electors with `insecure` do not need it.
 */
export async function initCluster(options: AllowUndefined<InitClusterOptions>): Promise<void> {
  const elector = await import('@herald/elector/init-cluster');
  return elector.initCluster(options);
}
