import { setTimeout as delay } from 'node:timers/promises';
import { createClient } from 'herald/client';

const { HERALD_JOIN = '', HERALD_ELECTION = '', HERALD_KEYS, HERALD_ADDRESS_MAP } = process.env;
const client = createClient({
  seeds: HERALD_JOIN.split(','), // any electors or nodes
  election: HERALD_ELECTION,
  keys: HERALD_KEYS,
  addressMap: HERALD_ADDRESS_MAP, // only for callers outside the cluster's network
  timeoutMs: 30_000,
  hooks: {
    onAttempt: (a) => a.outcome !== 'done' && console.log(' ', a.what, a.endpoint, a.outcome),
  },
});
for (let id = 1; ; id++) {
  const tick = delay(500);
  const response = await client.fetch(`/payments/${id}`, { method: 'PUT' }); // at the leader
  const { leaderId } = await client.getLeader();
  console.log(`${leaderId} leads: ${(await response.text()).trim()}`);
  await tick;
}
