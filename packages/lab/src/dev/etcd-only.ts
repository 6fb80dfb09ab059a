/** `herald dev --etcd-only`: an empty etcd where electors look for one by default, for trials of one's own. */
import { setTimeout as delay } from 'node:timers/promises';
import { openEtcd, TestbedError } from '@herald/testbed';
import { describeEtcd } from '../lab.ts';
import type { Terminal } from '../terminal.ts';

const defaultPort = 2379;
const checkIntervalMs = 500;

/** Resolves when the signal has stopped it. */
export async function serveEtcd(terminal: Terminal, signal: AbortSignal): Promise<void> {
  const log = (text: string): void => {
    terminal.row('etcd', text);
  };
  // It starts an etcd, whichever one the electors of this shell are told to use.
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
