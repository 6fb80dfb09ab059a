/** The etcd of `herald/testing`: the small part of `EtcdServer` that users can rely on. */
import assert from 'node:assert/strict';
import { testLaunchers, whenAnyEnds } from '../program/launchers.ts';
import { TestbedError } from '../testbed-error.ts';
import { startEtcd } from './etcd-server.ts';
import { etcdEnvironment } from './etcdctl.ts';
import { findEtcd } from './find-etcd.ts';
import { assertFree } from './open-etcd.ts';

export interface TestEtcdOptions {
  /** Aborts the download and the start. It has no effect on an etcd that has started. */
  readonly signal?: AbortSignal | undefined;
}

export interface TestEtcd extends AsyncDisposable {
  /** The URL for an elector's option `etcd`. It stays the same after a restart. */
  readonly endpoint: string;
  /** The version of etcd, such as `3.6.18`. */
  readonly version: string;
  /** Kills etcd as a crash would, and keeps its data. */
  readonly stop: () => Promise<void>;
  /** Stops etcd if it is running, and starts it with the same data. Resolves when it answers. */
  readonly restart: () => Promise<void>;
  /** Stops etcd permanently, and deletes its data. It is safe to call again. */
  readonly close: () => Promise<void>;
}

/** Read once, because an orphan gets another parent. */
const launchers = testLaunchers();

export async function startTestEtcd({ signal }: TestEtcdOptions = {}): Promise<TestEtcd> {
  const log = (line: string): void => void process.stderr.write(`herald/testing: ${line}\n`);
  const source = await findEtcd(etcdEnvironment(), { programs: 'server', log, signal });
  assert.ok(source.kind === 'binary');
  const server = await startEtcd({ source, signal });
  const [member] = server.members;
  member?.unref();

  // Calls take turns, because a test that timed out may still restart etcd while its hook closes it.
  let previous = Promise.resolve();
  const inTurn = (act: () => Promise<void>) => (): Promise<void> =>
    (previous = previous.then(act, act));
  const closed = new AbortController();
  const stop = inTurn(() => server.stop('SIGKILL'));
  const restart = inTurn(async () => {
    if (closed.signal.aborted) throw new TestbedError('bad-input', 'a closed etcd cannot restart');
    await server.stop('SIGKILL');
    await assertFree(server.clientPort);
    await server.resume().finally(() => member?.unref());
  });
  const close = inTurn(() => {
    closed.abort();
    return server[Symbol.asyncDispose]();
  });
  // The worker of a killed runner can live on, in which case the watchdog does not act.
  whenAnyEnds(launchers, closed.signal, () => void close());

  const { endpoint, version } = server;
  return { endpoint, version, stop, restart, close, [Symbol.asyncDispose]: close };
}
