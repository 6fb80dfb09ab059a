/** P6: a flood of calls or listeners is refused before it fills the heap, and a burst that fits is served. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runProgram } from '@herald/testbed';

const flood = `
  import { createTestTier } from '${new URL('../memory/index.js', import.meta.url).href}';
  const tier = createTestTier({ election: 'e0' });
  const client = tier.createClient({ timeoutMs: 600_000 });
  const seen = new Set();
  const refused = (error) => void seen.add(error.message.replace(/\\d+/, 'N'));
  const count = Number(process.argv[1]);
  const calls = [];
  for (let made = 0; made < count; made++) {
    calls.push(client.withLeader(() => 'done').catch(refused));
    try {
      client.election('e' + (made % 4)).follow(() => undefined);
    } catch (error) {
      refused(error);
    }
    if (made % 1_000 === 0) await new Promise(setImmediate);
  }
  tier.elect({ address: 'a:1' });
  await Promise.all(calls);
  await client.close();
  const next = tier.createClient();
  next.follow(() => undefined);
  console.log([...seen].sort().join(), await next.withLeader(() => 'done'));
  await next.close();`;

for (const [megabytes, count, printed] of [
  [512, 30_000, 'done'],
  [128, 20_000, 'too many listeners (limit N),too many pending calls (limit N) done'],
] as const) {
  test(`${count} calls and listeners in a heap of ${megabytes} MB: ${printed}`, async () => {
    const flags = [`--max-old-space-size=${megabytes}`, '--input-type=module', '--eval', flood];
    const { stderr, stdout } = await runProgram([process.execPath, ...flags, String(count)]);
    assert.equal(stdout.trim(), printed, stderr);
  });
}
