/**
 * `herald dev --etcd-only`: an empty etcd at the electors' default address, for the user's own
 * trials.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { openEtcd, TestbedError } from '@herald/testbed';
import { describeEtcd } from '../lab.ts';
import type { Terminal } from '../terminal.ts';

const defaultPort = 2379;
const checkIntervalMs = 500;

/** Runs etcd until `signal` aborts, and resolves when etcd has stopped. */
export async function serveEtcd(terminal: Terminal, signal: AbortSignal): Promise<void> {
  const log = (text: string): void => {
    terminal.row('etcd', text);
  };
  // A new etcd is started even if HERALD_ETCD names another one.
  const env = { ...process.env, HERALD_ETCD: '' };
  await using etcd = await openEtcd({ env, port: defaultPort, log, signal });
  log(describeEtcd(etcd));
  terminal.row('ready', `at ${etcd.endpoints.join(', ')}. Ctrl-C stops it and deletes its data`);
  while (!signal.aborted) {
    if (etcd.members.some(({ pid }) => pid === undefined)) {
      throw new TestbedError('failed', 'etcd has exited');
    }
    await delay(checkIntervalMs, undefined, { signal }).catch(() => undefined);
  }
}
