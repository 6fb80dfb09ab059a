/** What signals do to real programs that have an elector, with and without other listeners. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { eventually, startEtcd, type EtcdServer } from '@herald/testbed';
import {
  assertEnds,
  assertEndsAsInit,
  endOf,
  needsPidNamespace,
  startLeader,
  type Row,
} from '../test-support/signalled-leader.ts';

const programs: readonly Row[] = [
  [
    'without another listener, the signal ends the process',
    'elector',
    'SIGTERM',
    'works told worked',
  ],
  [
    'two copies of Herald end the process after the last hand-over',
    'second-copy elector',
    'SIGTERM',
    'works told worked',
  ],
  [
    "a handler that is added in front of Herald's finishes its clean-up",
    'elector cleans-first',
    7,
    'works told handler worked cleaned',
  ],
  [
    'a handler that cleans up in a callback finishes its clean-up',
    'elector cleans-later',
    7,
    'works told handler worked cleaned',
  ],
  [
    'a handler that closes the elector lets the process exit with 0',
    'elector closes',
    0,
    'works told handler worked',
  ],
  [
    'a handler that exits after close() sets the exit code',
    'exits elector',
    7,
    'works told handler worked',
  ],
  [
    'a handler that sends the signal again does not cut the work short',
    'elector sends-again',
    'SIGTERM',
    'works told handler worked',
  ],
  [
    'signal-exit 3 runs its hook if it is loaded before the elector',
    'signal-exit-3 elector',
    'SIGTERM',
    'works told worked hook',
  ],
  [
    'signal-exit 3 runs its hook if it is loaded after the elector',
    'elector signal-exit-3',
    'SIGTERM',
    'works told worked hook',
  ],
  [
    'signal-exit 4 runs its hook if it is loaded before the elector',
    'signal-exit-4 elector',
    'SIGTERM',
    'works told worked hook',
  ],
  [
    'both versions of signal-exit run their hooks, with the elector between them',
    'signal-exit-3 elector signal-exit-4',
    'SIGTERM',
    'works told worked hook hook',
  ],
  [
    'both versions of signal-exit run their hooks, with the elector after them',
    'signal-exit-4 signal-exit-3 elector',
    'SIGTERM',
    'works told worked hook hook',
  ],
  [
    'signal-exit runs its hook beside two copies of Herald',
    'elector second-copy signal-exit-4',
    'SIGTERM',
    'works told worked hook',
  ],
  [
    "a handler that counts the signal's listeners finishes its clean-up",
    'elector counts-and-cleans',
    7,
    'works told handler worked cleaned',
  ],
  [
    'a handler that closes the elector decides the exit code beside signal-exit',
    'closes signal-exit-4 elector',
    0,
    'works told handler worked hook',
  ],
  [
    'a hook of signal-exit that takes over the end finishes its clean-up',
    'elector hook-cleans',
    7,
    'works told worked handler cleaned',
  ],
  [
    'a listener that acts only when it is alone is not called again',
    'elector last-listener',
    0,
    'works told worked',
  ],
];

describe('P12: signals', { concurrency: 2 }, () => {
  let etcd: EtcdServer;
  before(async () => {
    etcd = await startEtcd();
  });
  after(() => etcd[Symbol.asyncDispose]());

  for (const row of programs) test(row[0], () => assertEnds(etcd, row));

  const asInit: readonly Row[] = [
    ['process 1 of a container exits with 143', 'elector', 143, 'works told worked'],
    [
      'process 1 runs the hooks of signal-exit, and exits with 143',
      'signal-exit-3 elector signal-exit-4',
      143,
      'works told worked hook hook',
    ],
  ];
  for (const row of asInit) {
    test(row[0], { skip: needsPidNamespace }, () => assertEndsAsInit(etcd, row));
  }

  test('a second signal skips the wait, and the lease is still revoked', async () => {
    await using leader = await startLeader(etcd, 'elector signal-exit-4');
    const { program, holdsKey } = leader;
    await eventually('it ends', () => !program.signal('SIGINT'), { pollMs: 600 });
    assert.equal(await endOf(program), 'works told hook');
    assert.equal(program.exit, 'SIGINT');
    assert.ok(!(await holdsKey()));
  });

  test('signals that arrive together are one request', async () => {
    await using leader = await startLeader(etcd, 'elector');
    const { program, holdsKey } = leader;
    program.pause();
    for (const signal of ['SIGINT', 'SIGTERM'] as const) program.signal(signal);
    program.resume();
    await program.logged('told');
    assert.ok(await holdsKey());
    program.signal('SIGUSR2');
    assert.equal(await endOf(program), 'works told worked');
  });
});
