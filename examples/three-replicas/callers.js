// Twenty callers, each with one payment a second. They follow the leader, whoever that is.
import { setTimeout as pause } from 'node:timers/promises';
import { createClient, NotLeaderError } from '@herald/client';

const herald = createClient({
  seeds: ['127.0.0.1:7401', '127.0.0.1:7402', '127.0.0.1:7403'], // one that lives is enough
  election: 'payments',
  insecure: true,
});

function pay(payment) {
  return herald.withLeader(
    async ({ address }, { headers, signal }) => {
      const url = `http://${address}/payments/${payment}`;
      const response = await fetch(url, { method: 'PUT', headers, signal });
      NotLeaderError.throwIfRefused(response); // go on to the leader
      return response.text();
    },
    { idempotent: true, timeoutMs: 8_000 }, // may be repeated; a leader whose machine is gone is replaced in 3 to 5 s
  );
}

console.log('Twenty callers look for the leader of payments.');
async function call(caller) {
  for (let count = 1; ; count++) {
    process.stdout.write(await pay(`${caller}-${count}`));
    await pause(1_000);
  }
}

await Promise.all(Array.from({ length: 20 }, (_, index) => call(index + 1)));
