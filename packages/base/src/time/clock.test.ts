import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { monotonicNowMs, timeLimit } from './clock.ts';

test('all processes of a machine have the same clock', () => {
  const clock = JSON.stringify(new URL('./clock.ts', import.meta.url).href);
  const script = `import(${clock}).then((c) => process.stdout.write(String(c.monotonicNowMs())))`;
  const beforeMs = monotonicNowMs();
  const childMs = Number(execFileSync(process.execPath, ['-e', script], { timeout: 60_000 }));
  const afterMs = monotonicNowMs();
  assert.ok(beforeMs < childMs && childMs < afterMs, `${beforeMs} < ${childMs} < ${afterMs}`);
});

test('a time limit fires even if garbage is collected while only a combined signal refers to it', async (t) => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const combined = AbortSignal.any([timeLimit(50, new AbortController().signal).signal]);
  setImmediate(collect);
  const stop = new AbortController();
  const patience = setTimeout(() => stop.abort(), 60_000);
  t.after(() => clearTimeout(patience));
  await once(combined, 'abort', { signal: stop.signal });
  assert.equal((combined.reason as Error).name, 'TimeoutError');
});
