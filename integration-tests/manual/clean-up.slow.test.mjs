/** What the manual says about cleaning up: after the `leadership()` loop, and between two runs of tests. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { eventually, startProgram } from '@herald/testbed';
import { createElector, fence } from '../../packages/cli/src/index.ts';
import { startTestEtcd } from '../../packages/cli/src/testing.ts';

const read = (path) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
const library = new URL('../../packages/cli/src/index.ts', import.meta.url);
const options = { elections: ['a'], listen: '127.0.0.1:0', insecure: true, ttlSeconds: 60 };

test('the handler of WORKER.md cleans up after the work, and code after the loop is cut without it', async (t) => {
  const etcd = await startTestEtcd();
  t.after(etcd.close);
  const outputOf = async ({ before = '', after = '', endMs }) => {
    const source = `
      import { setTimeout as pause } from 'node:timers/promises';
      import { createElector } from '${library}';
      const database = { end: () => pause(${endMs}).then(() => console.log('closed')) };
      const elector = await createElector(${JSON.stringify({ ...options, etcd: etcd.endpoint })});
      ${before}
      for await (const { signal } of elector.election('a').leadership()) {
        console.log('leads');
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        await pause(1_000);
        console.log('worked');
      }
      ${after}`;
    const program = startProgram([process.execPath, '--input-type=module', '-e', source]);
    t.after(() => program[Symbol.asyncDispose]());
    await eventually('it leads', () => program.stdout.includes('leads'));
    program.signal('SIGTERM');
    await eventually('its end', () => program.exit !== undefined);
    return program.stdout.trim().split('\n');
  };
  const [, sample] = /^## Signals\n[^#]*?```js\n([^]*?)```/m.exec(read('docs/WORKER.md'));
  assert.deepEqual(await outputOf({ before: sample, endMs: 500 }), ['leads', 'worked', 'closed']);
  const cut = await outputOf({ after: 'await database.end();', endMs: 600_000 });
  assert.deepEqual(cut, ['leads', 'worked']);
});

test('a fence that outlives its etcd admits the next run', async (t) => {
  const tokenAfter = async (stepDowns) => {
    const etcd = await startTestEtcd();
    const elector = await createElector({ ...options, etcd: etcd.endpoint });
    t.after(() => elector.close().then(etcd.close));
    for await (const { token } of elector.election('a').leadership()) {
      if (stepDowns-- === 0) return token;
      await elector.election('a').stepDown();
    }
  };
  const stored = await tokenAfter(3);
  const second = Math.floor(Date.now() / 1_000);
  await eventually('the next second', () => Math.floor(Date.now() / 1_000) > second);
  const next = await tokenAfter(0);
  assert.ok(next.epoch < stored.epoch);
  fence(stored).admit(next);
});
