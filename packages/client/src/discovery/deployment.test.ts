/** Tests in virtual time for a client whose members move to new addresses or become unreachable. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemoryEndpoint } from '../memory/index.ts';
import { failureOf } from '../test-support/fixture.ts';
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
  test(`P13.4: the seed confirms a new leader's membership at once, even if every other known member ${behaviour}`, async () => {
    await using fleet = new WatchedFleet(oneSeed);
    await fleet.start();
    replaceAllBut(fleet, fleet.watched, behaviour);
    assert.equal(await within(fleet, 50, callAt(fleet)), 2n);
  });

  test(`P13.4: the watched node may confirm a new leader's membership if every other member ${behaviour}`, async () => {
    await using fleet = new WatchedFleet({ ...oneSeed, nodes: 10 });
    await fleet.start();
    assert.match(fleet.watched.address, /^node/);
    replaceAllBut(fleet, fleet.watched, behaviour);
    assert.equal(await within(fleet, 2_100, callAt(fleet)), 2n);
  });
}

for (const trouble of ['dead', 'behind']) {
  test(`P13.4: the membership check moves on to a third member if the spare member is ${trouble}`, async () => {
    await using fleet = new WatchedFleet({ ...oneSeed, nodes: 10 });
    await fleet.start();
    const { network, watched } = fleet;
    const spare = network.at([...fleet.connections].find((each) => each !== watched.address)!);
    const before = spare.list();
    spare.list = () => before;
    if (trouble === 'dead') spare.behaviour = 'refuses';
    const from = network.questions.length;
    fleet.addElector();
    fleet.elect(2);
    assert.equal(await within(fleet, trouble === 'dead' ? 50 : 1_600, callAt(fleet)), 2n);
    const checks = network.questions.slice(from).filter(({ what }) => what === 'members');
    assert.deepEqual(
      checks.map(({ endpoint }) => [spare.address, watched.address].indexOf(endpoint)),
      [0, -1],
    );
  });
}

for (const nodes of [1, 2, 10]) {
  test(`P13.4: work is rejected if only the watched node lists the leader as a member (${nodes} nodes)`, async () => {
    await using fleet = new WatchedFleet({ ...oneSeed, electors: 1, nodes });
    await fleet.start();
    for (const each of [...fleet.electors, ...fleet.nodes]) {
      const before = each.list();
      if (each !== fleet.watched) each.list = () => before;
    }
    fleet.addElector();
    fleet.elect(2);
    const call = failureOf(callAt(fleet)).then(({ code }) => code);
    assert.equal(await within(fleet, 5_000, call), 'REJECTED');
  });
}

for (const behaviour of ['refuses', 'hangs'] as const) {
  test(`P13.4: no work is sent to a leader of unknown membership while every member ${behaviour}`, async () => {
    await using fleet = new WatchedFleet(oneSeed);
    await fleet.start();
    const { watched } = fleet;
    replaceAllBut(fleet, watched, behaviour);
    await fleet.informedAfterMs(100);
    fleet.stop(watched, behaviour);
    const work = () => assert.fail('the work must not run');
    const call = failureOf(fleet.client.withLeader(work, { minEpoch: 2n, timeoutMs: 2_500 }));
    await fleet.time.advance(2_500);
    assert.ok((await call).attempts.some(({ outcome }) => outcome === 'not-listed'));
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

for (const verify of [false, true]) {
  test(`P5.2: a call can time out or be aborted during a membership check (verify: ${verify})`, async () => {
    await using fleet = new WatchedFleet({ ...oneSeed, nodes: 10 });
    await fleet.start();
    replaceAllBut(fleet, fleet.watched, 'hangs');
    await fleet.informedAfterMs(100);
    const codeOf = async (options: object) => {
      const work = () => assert.fail('the work must not run');
      return (await failureOf(fleet.client.withLeader(work, { verify, ...options }))).code;
    };
    const caller = new AbortController();
    const aborted = codeOf({ signal: caller.signal });
    assert.equal(await within(fleet, 300, codeOf({ timeoutMs: 300 })), 'DEADLINE_EXCEEDED');
    caller.abort();
    assert.equal(await within(fleet, 0, aborted), 'ABORTED');
  });
}

test('P2: work is not sent to a leader that was replaced during its membership check', async () => {
  await using fleet = new WatchedFleet({ ...oneSeed, nodes: 10 });
  await fleet.start();
  replaceAllBut(fleet, fleet.watched, 'hangs');
  const call = callAt(fleet);
  await fleet.time.advance(500);
  fleet.elect(3);
  assert.equal(await within(fleet, 2_000, call), 3n);
});

for (const how of ['vacancy', 'withdrawal'] as const) {
  test(`P4.2: work is not sent to a leader that stepped down during its membership check (${how})`, async () => {
    await using fleet = new WatchedFleet({ ...oneSeed, nodes: 10 });
    await fleet.start();
    replaceAllBut(fleet, fleet.watched, 'hangs');
    const call = callAt(fleet);
    await fleet.time.advance(500);
    fleet.vacate(how);
    assert.equal(await within(fleet, 2_500, call), 'pending');
    fleet.elect(3);
    assert.equal(await within(fleet, 1_000, call), 3n);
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
