/** A seed's name stands for several members, and its channel leads to the first. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress } from '@herald/core';
import { MemoryNetwork, VirtualClock } from '../memory/index.ts';
import { claim, fixture } from '../test-support/fixture.ts';
import type { OwnTransport } from '../transport.ts';

/** The epoch that a new client finds, and whether it asks the name's other address. */
async function searchFrom(first: {
  readonly knowsLeader: boolean;
  readonly listsElector: boolean;
}) {
  const clock = new VirtualClock();
  const network = new MemoryNetwork(clock);
  const [seed, other] = [network.at('nodes:1'), network.at('10.0.0.2:1')];
  const record = claim(7, { validityMs: 60_000 });
  other.hold(record);
  if (first.knowsLeader) seed.hold(record);
  if (first.listsElector) network.electors = [parseAddress('elector:1')];
  const transport: OwnTransport = Object.assign(network.transport(), {
    addressesBehind: () => Promise.resolve([parseAddress('10.0.0.2:1')]),
  });
  await using f = fixture({ seeds: ['nodes:1'], clock, transport });
  const found = f.client.getLeader().catch(() => undefined);
  await clock.advance(20_000);
  const triedOther = network.questions.some(({ endpoint }) => endpoint === other.address);
  return { epoch: (await found)?.epoch, triedOther };
}

test('if the first member is cut off, the client finds the leader at another address', async () => {
  assert.deepEqual(await searchFrom({ knowsLeader: false, listsElector: false }), {
    epoch: 7n,
    triedOther: true,
  });
});

test('a balancer stays one endpoint while nobody leads', async () => {
  assert.deepEqual(await searchFrom({ knowsLeader: false, listsElector: true }), {
    epoch: undefined,
    triedOther: false,
  });
});

test('a lone elector stays one endpoint', async () => {
  assert.deepEqual(await searchFrom({ knowsLeader: true, listsElector: false }), {
    epoch: 7n,
    triedOther: false,
  });
});
