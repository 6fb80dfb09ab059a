import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { describe, test, type TestContext } from 'node:test';
import { eventually, needsLinux } from '@herald/testbed';
import { ProcessSession } from './process-session.ts';

const skip = needsLinux('the sessions in /proc');

/**
 * Each job of the script has a process group of its own. Resolves at its first output, which stays open while any of it
 * runs.
 */
async function start(context: TestContext, script: string) {
  const child = spawn('bash', ['-c', `set -m; ${script}`], {
    detached: true,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  assert.ok(child.pid !== undefined);
  const session = ProcessSession.of(child.pid);
  context.after(() => session.kill());
  await once(child.stdout, 'data');
  const gone = async (): Promise<void> => {
    await eventually('the session to end', () => !session.isAlive());
    await eventually('its output to close', () => child.stdout.closed);
  };
  return { child, gone, session };
}

/** Replaces the listing of `/proc` for the rest of the test. */
function mockListing(context: TestContext, change = (names: string[]): string[] => names) {
  const list = fs.readdirSync;
  const { mock } = context.mock.method(fs, 'readdirSync', (path: string) => change(list(path)));
  syncBuiltinESMExports();
  context.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
  return mock;
}

describe('P1.10: a session', { skip }, () => {
  const job = `sh -c 'echo; exec sleep 60'`;

  test('gets SIGTERM in all its process groups', async (context) => {
    const { gone, session } = await start(context, `${job} & wait`);
    session.terminate();
    await gone();
  });

  test('is alive after its first process, and is polled without a search', async (context) => {
    const { child, session } = await start(context, `${job} &`);
    await eventually('its first process to end', () => child.exitCode !== null);
    assert.ok(session.isAlive());
    const listing = mockListing(context);
    assert.ok(session.isAlive());
    assert.equal(listing.callCount(), 0);
  });

  test('is alive if its last process was replaced by a child during the search', async (context) => {
    const { child, session } = await start(context, `${job} &`);
    // Its own group would show that it is alive.
    await eventually('its first process to end', () => child.exitCode !== null);
    // Each of these listings has only a process that is gone when it is read, because Linux has no
    // such ids.
    const listings = [['5000001'], ['5000002'], ['5000003']];
    mockListing(context, (names) => listings.shift() ?? names);
    assert.ok(session.isAlive());
  });

  test('is killed although it keeps making process groups', async (context) => {
    const forking = `bash -c 'set -m; for n in {1..300}; do sleep 60 & [ $n = 5 ] && echo; done; wait'`;
    const { gone, session } = await start(context, `${forking} & wait`);
    session.kill();
    await gone();
  });

  test('is not confused with a later session that has the same id', async (context) => {
    const { child, session } = await start(context, 'echo; exec sleep 60');
    const earlier = new ProcessSession({ id: session.identity.id, startTicks: -1 });
    earlier.kill();
    earlier.terminate();
    assert.ok(!earlier.isAlive());
    child.kill('SIGUSR2');
    assert.deepEqual(await once(child, 'exit'), [null, 'SIGUSR2']);
  });
});
