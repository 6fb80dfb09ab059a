/** Trouble with one election or one member must not hold up calls that another member could answer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseElectionName } from '@herald/core';
import { HeraldClientError } from '../errors.ts';
import { claim } from '../test-support/fixture.ts';
import { WatchedFleet } from '../test-support/fleet.ts';

/** How many of the calls have succeeded after this time. */
async function answeredWithin(fleet: WatchedFleet, ms: number, calls: Promise<unknown>[]) {
  let count = 0;
  for (const call of calls) call.then(() => count++).catch(() => undefined);
  await fleet.time.advance(ms);
  return count;
}

function refuseWatches(members: readonly object[]): void {
  const refusal = new HeraldClientError('UNREACHABLE', 'too many watches');
  const next = (): Promise<never> => Promise.reject(refusal);
  for (const member of members)
    Object.assign(member, { watch: () => ({ [Symbol.asyncIterator]: () => ({ next }) }) });
}

const askAll = ({ client, elections }: WatchedFleet) =>
  elections.map((each) => client.election(each).getLeader());

test('P4.4: elections whose leader is rejected do not delay the others', async () => {
  const allowTargets = (address: string): boolean => !address.startsWith('other');
  await using fleet = new WatchedFleet({ nodes: 3, elections: 10, allowTargets });
  const record = claim(1, { validityMs: 60_000 });
  for (let index = 0; index < 30; index++) {
    const election = parseElectionName(`rejected-${index}`);
    const leader = { ...record.leader, address: 'other:80' };
    for (const node of fleet.nodes) node.hold({ ...record, election, leader });
    fleet.client.election(election).follow(() => undefined);
  }
  await fleet.time.advance(5_000);
  assert.equal(await answeredWithin(fleet, 100, askAll(fleet)), 10);
});

test('P4.4: all elections get their lookups from members that refuse watches', async () => {
  await using fleet = new WatchedFleet({ nodes: 3, elections: 100 });
  refuseWatches(fleet.nodes);
  assert.equal(await answeredWithin(fleet, 1_000, askAll(fleet)), 100);
});

test('P13.3: busy members are not asked by every election in every round', async () => {
  await using fleet = new WatchedFleet({ nodes: 3, elections: 100, roundTripMs: 10 });
  for (const node of fleet.nodes) node.behaviour = 'busy';
  await answeredWithin(fleet, 5_000, askAll(fleet));
  const { length } = fleet.network.questions;
  assert.ok(length < 400, `${length} requests`);
});

test('P5.1: a call gets past members that lag, although their redirect hangs', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    await using fleet = new WatchedFleet({ seed, nodes: 5, roundTripMs: 10 });
    const hanging = fleet.nodes[4]!;
    hanging.behaviour = 'hangs';
    for (const node of fleet.nodes.slice(0, 2)) {
      fleet.cutOff.add(node);
      node.ask = [hanging.address];
    }
    fleet.elect(2);
    const call = fleet.client.getLeader({ minEpoch: 2n });
    assert.equal(await answeredWithin(fleet, 1_500, [call]), 1, `seed ${seed}`);
  }
});

test('P13.4: a client whose seeds refuse watches finds the other members, and comes to rest', async () => {
  await using fleet = new WatchedFleet({ nodes: 8, seedCount: 3, elections: 5 });
  refuseWatches(fleet.nodes.slice(0, 3));
  await fleet.start(8_000);
  assert.equal(fleet.client.stats().endpoints.length, 8);
  assert.equal((await fleet.costOf(2_000)).questions, 0);
});

test('P13.3: a call for an epoch that nobody knows does not walk through the members', async () => {
  await using fleet = new WatchedFleet({ nodes: 20, roundTripMs: 10 });
  await fleet.start(5_000);
  fleet.watched.latencyMs = 600;
  fleet.client.getLeader({ minEpoch: 2n }).catch(() => undefined);
  const { questions } = await fleet.costOf(1_000);
  assert.ok(questions <= 3, `${questions} requests`);
});
