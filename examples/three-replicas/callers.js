// Twenty callers, each with one payment a second. They follow the current leader.
import { setTimeout as pause } from 'node:timers/promises';
import { createClient } from 'herald/client';

const herald = createClient({
  seeds: ['127.0.0.1:7401', '127.0.0.1:7402', '127.0.0.1:7403'], // one running replica is enough
  election: 'payments',
  insecure: true,
});

async function pay(payment) {
  // A PUT may be repeated. A lost leader is replaced in 3 to 5 s, and a hand-over waits for up to 8 s.
  const response = await herald.fetch(`/payments/${payment}`, { method: 'PUT' });
  return response.text();
}

console.log('Twenty callers look for the leader of payments.');
async function call(caller) {
  for (let count = 1; ;) {
    try {
      process.stdout.write(await pay(`${caller}-${count}`));
      count++;
    } catch (error) {
      console.error(`caller ${caller} will try again: ${error}`); // for example, no replica runs
    }
    await pause(1_000);
  }
}

await Promise.all(Array.from({ length: 20 }, (_, index) => call(index + 1)));
