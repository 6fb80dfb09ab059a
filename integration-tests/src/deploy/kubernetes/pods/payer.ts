/**
 * Pays 20 times a second with Herald's client, as docs/NODE-SERVICE.md shows, and prints a `Call` for each payment. It
 * runs in the image of the payments example as the text of `node --eval`, so it imports only what that image has.
 */
import { createClient } from 'herald/client';
import type { Call } from './caller.ts';

const intervalMs = 50;
/** One call in so many has a new client, which knows only the addresses that the cluster's DNS gives it. */
const newClientEvery = 40;

const options = {
  seeds: ['payments:7400'],
  election: 'payments',
  keys: '/keys',
};
const lasting = createClient(options);

async function pay(number: number): Promise<Pick<Call, 'outcome' | 'by'>> {
  const client = number % newClientEvery === 0 ? createClient(options) : lasting;
  try {
    const response = await client.fetch('/payments', {
      method: 'POST',
      verify: true,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ id: String(number), cents: 100 }),
    });
    await response.arrayBuffer();
    return { outcome: response.status, by: new URL(response.url).hostname };
  } finally {
    if (client !== lasting) await client.close();
  }
}

async function call(number: number): Promise<void> {
  const beganMs = performance.now();
  const result = await pay(number).catch((error: unknown) => ({ outcome: String(error) }));
  const line: Call = { number, tookMs: Math.round(performance.now() - beganMs), ...result };
  console.log(JSON.stringify(line));
}

let begun = 0;
setInterval(() => void call(begun++), intervalMs);
