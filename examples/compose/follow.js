import { createClient } from 'herald/client';
const { HERALD_JOIN: seed, HERALD_ADDRESS_MAP: addressMap } = process.env;
const onAttempt = (a) => a.outcome !== 'done' && console.log(' ', a.what, a.endpoint, a.outcome);
const options = { seeds: [seed], addressMap, keys: 'keys/compose/client', election: 'payments' };
const client = createClient({ ...options, timeoutMs: 30_000, hooks: { onAttempt } });
for (let id = 1; ; id++, await new Promise((next) => setTimeout(next, 500))) {
  const response = await client.fetch(`/payments/${id}`, { method: 'PUT' });
  const { leaderId } = await client.getLeader();
  console.log(`${leaderId} leads: ${(await response.text()).trim()}`);
}
