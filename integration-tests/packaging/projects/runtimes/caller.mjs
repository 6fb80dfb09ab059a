/** Calls a leader that is replaced after the first failure, and prints the answer or the error. */
import { createTestTier } from 'herald/client/testing';

const { leader, successor, init, isWarm, hasOwnClient } = JSON.parse(process.argv[2]);
if (hasOwnClient) init.client = Deno.createHttpClient({});
const tier = createTestTier({ election: 'payments' });
tier.elect({ address: leader });
const client = tier.createClient({ timeoutMs: 60_000 });

// These leave connections that a runtime can use again.
for (const each of isWarm ? [init, {}] : []) await (await client.fetch('/warm', each)).text();

const send = globalThis.fetch;
globalThis.fetch = (...given) =>
  send(...given).catch((error) => {
    setTimeout(() => tier.elect({ address: successor }));
    throw error;
  });

console.log(
  await client.fetch('/pay', init).then(
    (response) => response.text(),
    ({ code, mayHaveRun }) => `${code}, mayHaveRun: ${mayHaveRun}`,
  ),
);
await client.close();
