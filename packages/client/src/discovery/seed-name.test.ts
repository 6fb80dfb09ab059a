/** Tests for a seed whose DNS name resolves to several members. The channel connects to the first of them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress, type Role } from '@herald/core';
import { MemoryNetwork, VirtualClock } from '../memory/index.ts';
import { claim, fixture } from '../test-support/fixture.ts';
import type { ExclusiveTransport } from '../transport.ts';

interface First {
  readonly role: Role;
  /** The member holds a leader record, which expires after 3 s. */
  readonly knowsLeader?: true;
  readonly listsElector?: true;
}

/** Whether a new client finds epoch 8, which only the member at the seed's second IP address knows. */
async function triesOther({ knowsLeader, listsElector, role }: First): Promise<boolean> {
  const clock = new VirtualClock();
  const network = new MemoryNetwork(clock);
  const [first, other] = [network.at('nodes:1'), network.at('10.0.0.2:1')];
  other.hold(claim(8, { validityMs: 60_000 }));
  if (knowsLeader) first.hold(claim(7));
  const { cluster, members } = first.list();
  const own = members
    .filter(({ self }) => self)
    .map((each) => ({ ...each, contact: { ...each.contact, role } }));
  const transport: ExclusiveTransport = Object.assign(network.transport(), {
    members: () => Promise.resolve({ cluster, members: listsElector ? members : own }),
    addressesBehind: () => Promise.resolve([parseAddress('10.0.0.2:1')]),
  });
  await using f = fixture({ seeds: ['nodes:1'], clock, transport });
  const lookUp = async (): Promise<bigint | undefined> => {
    const found = f.client.getLeader().catch(() => undefined);
    await clock.advance(6_000);
    return (await found)?.epoch;
  };
  if (knowsLeader) assert.equal(await lookUp(), 7n);
  return (await lookUp()) === 8n;
}

test("if the seed's first IP address leads to a partitioned member, the client tries the next address", async () => {
  assert.equal(await triesOther({ role: 'node' }), true);
  assert.equal(await triesOther({ role: 'node', knowsLeader: true }), true);
  assert.equal(await triesOther({ role: 'elector' }), true);
});

test("a missing leader alone does not make the client try a seed's other IP addresses", async () => {
  assert.equal(await triesOther({ role: 'node', listsElector: true }), false);
});

test("if the seed is the only elector, an expired record does not make the client try the seed's other IP addresses", async () => {
  assert.equal(await triesOther({ role: 'elector', knowsLeader: true }), false);
});
