/** A job's claims and holds in the state folder, on a real etcd whose disk is set back while no elector runs. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { eventually, startEtcd, temporaryFolder } from '@herald/testbed';
import { realDisk, type StateDisk } from '../lineage/state-disk.ts';
import { election, newContestant, type Contestant } from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';

const yearly = '0 0 1 1 *';

async function newScene() {
  const stack = new AsyncDisposableStack();
  const etcd = stack.use(await startEtcd());
  const state = stack.use(await temporaryFolder('herald-state')).path;
  const saved: string[] = [];
  const watched: StateDisk = {
    ...realDisk,
    replace: async (folder, name, text) => {
      await realDisk.replace(folder, name, text);
      saved.push(text);
    },
  };
  const start = async (stateDisk = watched): Promise<Contestant> => {
    const gossip = new MemoryGossip(parseNodeId('a'));
    const options = { name: 'a', endpoint: etcd.endpoint, gossip, state };
    return stack.use(
      await newContestant({ ...options, stateDisk: { ...stateDisk, waitMs: 60_000 } }),
    );
  };
  const untilSaved = (key: string) =>
    eventually(`${key} in the state folder`, () => saved.at(-1)?.includes(key));
  return { etcd, start, untilSaved, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

function runLatestDueTime({ candidacy }: Contestant): Promise<unknown> {
  return new Promise((resolve) => candidacy.schedule(yearly, resolve, { since: new Date(0) }));
}

describe('P11.12: a restarted elector', { concurrency: true }, () => {
  for (const lost of ['claim', 'hold', 'nothing']) {
    test(`judges an etcd that has lost ${lost}, although its revision has caught up`, async () => {
      await using scene = await newScene();
      const { etcd } = scene;
      const first = await scene.start();
      await eventually('it leads', () => first.candidacy.isLeader());
      let disk = lost === 'claim' ? await etcd.copyDisks() : undefined;
      await runLatestDueTime(first);
      await scene.untilSaved(`.jobs/${election}`);
      if (lost === 'hold') {
        disk = await etcd.copyDisks();
        await first.runtime.jobs.order({ election, order: 'hold' }, 'alice');
        await scene.untilSaved(`.jobs/.orders/${election}`);
      }
      await first.runtime.close();
      await etcd.setBackDisks(disk ?? (await etcd.copyDisks()));
      await etcd.advance(10);

      const { refusal = '' } = (await scene.start()).runtime.lineageTracker;
      if (lost === 'nothing') assert.equal(refusal, '');
      else assert.match(refusal, /the write of revision \d+ is missing, according to the state/);
    });
  }
});

test('P11.12: no run waits for the state folder', async () => {
  await using scene = await newScene();
  const hung = Promise.withResolvers<undefined>();
  let isAsked = false;
  const elector = await scene.start({
    ...realDisk,
    replace: (folder, name, text) => {
      isAsked ||= text.includes('.jobs/');
      return isAsked ? hung.promise : realDisk.replace(folder, name, text);
    },
  });
  await runLatestDueTime(elector);
  await eventually('the write to begin', () => isAsked);
  hung.resolve(undefined);
});
