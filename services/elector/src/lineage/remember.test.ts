/** Tests what an elector saves in its state folder before it leads, and how it handles a failing disk. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { constants, readdirSync, readFileSync } from 'node:fs';
import { open, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { createLogger } from '@herald/program/log';
import { eventually, temporaryFolder } from '@herald/testbed';
import { realDisk } from './state-disk.ts';
import { Scene } from '../test-support/lineage-scene.ts';

describe('P2: the state folder', { concurrency: 3 }, () => {
  test('stores each epoch before the elector leads with it, and is not rewritten on lease renewals', async () => {
    // The folder is removed last, because electors write to it until they end.
    await using folder = await temporaryFolder('herald-state');
    await using scene = await Scene.start();
    const state = join(folder.path, 'state');
    const epochs: bigint[] = [];
    const heldThen: bigint[] = [];
    const logger = createLogger({
      name: 'test',
      level: 'info',
      destination: {
        write: (line: string) => {
          const { epoch, msg } = JSON.parse(line) as { epoch: string; msg: string };
          if (msg !== 'leadership started') return;
          epochs.push(BigInt(epoch));
          heldThen.push(revisionIn(state));
        },
      },
    });
    const { candidacy } = await scene.join('a', { state, logger });
    await scene.leader();
    // The next leadership has a higher epoch, which must also be saved first.
    await candidacy.stepDown('test');
    await eventually('it leads again', () => epochs.length === 2 && candidacy.isLeader());
    for (const [index, epoch] of epochs.entries()) {
      assert.ok((heldThen[index] ?? 0n) >= epoch, `epoch ${epoch}, and ${heldThen[index]} is held`);
    }

    const held = revisionIn(state);
    await scene.etcd.advance(5);
    const { renewal } = scene.version;
    await eventually('renewals that show the new revisions', () => {
      return scene.version.renewal > renewal + 1;
    });
    assert.equal(revisionIn(state), held);
  });

  test('is named in the error message if it is the only evidence that etcd lost data', async () => {
    await using folder = await temporaryFolder('herald-state');
    const state = join(folder.path, 'state');
    {
      await using first = await Scene.start();
      await first.join('a', { state });
      await first.leader();
    }
    await using second = await Scene.start();
    await second.join('a', { state });
    await second.untilAllRefuse(/^[^.]+, according to the state folder of a\. /);
  });

  test('does not stop an elector from leading if its disk hangs', async () => {
    await using folder = await temporaryFolder('herald-state');
    await using scene = await Scene.start();
    const state = join(folder.path, 'state');
    await (await scene.join('a', { state }))[Symbol.asyncDispose]();
    const [name = ''] = await readdir(state);
    // This pipe has no reader, so opening it for writing blocks for ever.
    const pipe = join(state, `${name}.part`);
    execFileSync('mkfifo', [pipe]);
    try {
      await scene.join('a', { state, stateDisk: realDisk });
      await scene.leader();
    } finally {
      // Unblocks all threads that wait on the pipe, or this process would not exit. Later attempts to open it do not
      // block.
      const bothEnds = await open(pipe, constants.O_RDWR | constants.O_NONBLOCK);
      await scene.endAll();
      await rm(state, { recursive: true });
      await bothEnds.close();
    }
  });
});

/** The revision in the folder's only file. */
function revisionIn(folder: string): bigint {
  const [name = ''] = readdirSync(folder).filter((each) => each.endsWith('.json'));
  const { revision } = JSON.parse(readFileSync(join(folder, name), 'utf8')) as { revision: string };
  return BigInt(revision);
}
