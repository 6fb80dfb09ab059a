/** Tests in virtual time for a client whose members move to new addresses or become unreachable. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemoryEndpoint } from '../memory/index.ts';
import { WatchedFleet } from '../test-support/fleet.ts';
import { NotLeaderError } from '../call/work-failure.ts';

const oneSeed = { seeds: 'electors', seedCount: 1, electors: 8, nodes: 0 } as const;

function replaceAllBut(
  fleet: WatchedFleet,
  kept: MemoryEndpoint,
  behaviour: 'refuses' | 'hangs',
): void {
  for (const each of [...fleet.electors, ...fleet.nodes]) {
    if (each !== kept) fleet.stop(each, behaviour);
  }
  fleet.addElector();
  fleet.elect(2);
}

/** The result of `call`, or 'pending' if it takes longer than `limitMs`. */
async function within<T>(
  fleet: WatchedFleet,
  limitMs: number,
  call: Promise<T>,
): Promise<T | string> {
  await fleet.time.advance(limitMs);
  return Promise.race([call, Promise.resolve('pending')]);
}

const callAt = (fleet: WatchedFleet) =>
  fleet.client.withLeader(({ epoch }) => epoch, { minEpoch: 2n });

for (const behaviour of ['refuses', 'hangs'] as const) {
  for (const nodes of [0, 10]) {
    test(`P5.10: work reaches a leader at a new address at once, even if every other known member ${behaviour} (${nodes} nodes)`, async () => {
      await using fleet = new WatchedFleet({ ...oneSeed, nodes });
      await fleet.start();
      replaceAllBut(fleet, fleet.watched, behaviour);
      assert.equal(await within(fleet, 50, callAt(fleet)), 2n);
    });
  }

  test(`P5.10: work reaches a known leader while every member ${behaviour}`, async () => {
    await using fleet = new WatchedFleet(oneSeed);
    await fleet.start();
    const { watched } = fleet;
    replaceAllBut(fleet, watched, behaviour);
    await fleet.informedAfterMs(100);
    fleet.stop(watched, behaviour);
    assert.equal(await within(fleet, 50, callAt(fleet)), 2n);
  });
}

for (const awayMs of [2_000, 20_000, 90_000]) {
  test(`P13.2: the client reconnects to its only reachable seed after an outage of ${awayMs} ms`, async () => {
    for (const seed of [1, 2, 3]) {
      await using fleet = new WatchedFleet({ ...oneSeed, seed, elections: seed });
      const [only, ...others] = fleet.electors;
      for (const each of others) each.behaviour = 'hangs';
      await fleet.start(13_000);
      only!.behaviour = 'refuses';
      only!.dropWatches();
      const { questions } = await fleet.costOf(awayMs);
      assert.ok(questions <= seed * (4 + awayMs / 500), `${questions} questions`);
      only!.behaviour = 'answers';
      fleet.elect(2);
      assert.ok((await fleet.informedAfterMs(2_500)) < Infinity, `seed ${seed}`);
    }
  });
}

/** Makes two calls, 1.2 s apart, to a leader that refuses them and reports a newer epoch. */
async function callLeavingLeader(fleet: WatchedFleet, idempotent: boolean) {
  let refusals = 0;
  const work = ({ epoch }: { epoch: bigint }): bigint => {
    if (epoch > 1n) return epoch;
    refusals++;
    throw new NotLeaderError('stopping', { epoch: 2n });
  };
  const calls: Promise<bigint>[] = [];
  while (calls.length < 2) {
    calls.push(fleet.client.withLeader(work, { idempotent }));
    await fleet.time.advance(1_200);
  }
  return { refusals, results: Promise.all(calls) };
}

for (const [hasWatch, idempotent] of [
  [false, false],
  [false, true],
  [true, false],
] as const) {
  const isSpared = !hasWatch && !idempotent;
  test(`P5.9: ${hasWatch ? 'with' : 'without'} a watch, ${idempotent ? 'idempotent' : 'other'} work is ${isSpared ? 'not ' : ''}retried at a leader whose refusal reported a newer epoch`, async () => {
    await using fleet = new WatchedFleet({ ...oneSeed, electors: 1 });
    await fleet.start();
    const seed = fleet.watched;
    const { behaviour } = seed;
    if (!hasWatch) {
      seed.behaviour = 'refuses';
      seed.dropWatches();
    }
    const { refusals, results } = await callLeavingLeader(fleet, idempotent);
    seed.behaviour = behaviour;
    fleet.elect(2);
    assert.deepEqual(await within(fleet, 1_500, results), [2n, 2n]);
    assert.ok(isSpared ? refusals === 1 : refusals > 5, `${refusals} refusals`);
  });
}
