/** Options from untyped programs are accepted if their meaning is clear, and otherwise rejected by name. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseDelays, parseRequirement, parseSeeds } from './client-options.ts';
import { createClient, createOperator } from '../create-client.ts';
import { heraldTarget } from '../grpc-native/index.ts';
import { VirtualClock, createTestTier } from '../memory/index.ts';
import { claim, failureOf, fixture } from '../test-support/fixture.ts';

test('seeds may be a list, a set, one address, or several addresses with commas', () => {
  for (const seeds of [['a:1', 'b:2'], new Set(['a:1', 'b:2']), 'a:1, b:2', ['a:1,b:2,a:1']]) {
    assert.deepEqual(parseSeeds(seeds), ['a:1', 'b:2']);
  }
  assert.deepEqual(parseSeeds('a:1'), ['a:1']);
  assert.equal(heraldTarget('payments', 'a:1,b:2' as never), 'herald://a:1,b:2/payments');
});

test('durations and epochs may be given as text', () => {
  const { backoffBaseMs, backoffCapMs, timeoutMs } = parseDelays({
    backoffBaseMs: '20',
    backoffCapMs: '100',
    timeoutMs: null,
  } as never);
  assert.deepEqual([backoffBaseMs, backoffCapMs, timeoutMs], [20, 100, 15_000]);
  const asked = parseRequirement({ minEpoch: '7', maxAgeMs: '100', allowExpired: 'no' } as never);
  assert.deepEqual(asked, { minEpoch: 7n, maxAgeMs: 100, allowExpired: false });
});

test('P10: the text "false" does not make a client insecure', () => {
  const options = { seeds: 'a:1', election: 'payments' };
  for (const insecure of ['false', '', 'off', null]) {
    const wanted = { code: 'INVALID_ARGUMENT', message: /^keys: must be given/ };
    assert.throws(() => createClient({ ...options, insecure } as never), wanted);
    assert.throws(() => createOperator({ elector: 'a:1', insecure } as never), wanted);
  }
  const wanted = { code: 'INVALID_ARGUMENT', message: 'insecure: must be true or false, got "ja"' };
  assert.throws(() => createClient({ ...options, insecure: 'ja' } as never), wanted);
});

test('idempotent: "false" as a string is treated as false', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(7));
  let runs = 0;
  const work = (): never => {
    runs++;
    throw Object.assign(new Error('the connection was lost'), { code: 'ECONNRESET' });
  };
  const failure = failureOf(f.client.withLeader(work, { idempotent: 'false' } as never));
  await f.clock.advance(100);
  assert.equal((await failure).mayHaveRun, true);
  assert.equal(runs, 1);
});

test('an invalid option is rejected before any request, with its name, rule and value in the error', async () => {
  const wrong: readonly (readonly [Readonly<Record<string, unknown>>, string])[] = [
    [{ seeds: undefined }, 'seeds: must be text, got undefined'],
    [{ timeoutMs: 'soon' }, 'timeoutMs: must be a number from 1 to 86400000, got "soon"'],
    [{ readFailure: {} }, 'readFailure: must be a function, got an object'],
    [{ hooks: { onChange: true } }, 'hooks.onChange: must be a function, got true'],
    [{ clock: Date }, 'clock: must be a clock, got a function'],
    [{ allowTargets: 'a' }, 'allowTargets: must be host:port, with * for any characters, got "a"'],
  ];
  for (const [options, message] of wrong) {
    assert.throws(() => fixture(options), { code: 'INVALID_ARGUMENT', message });
  }
  assert.throws(() => createClient(undefined as never), { message: /^options: must be an object/ });
  await using f = fixture();
  const calls: readonly (readonly [Promise<unknown>, string])[] = [
    [f.client.getLeader({ verify: 'ja' } as never), 'verify: must be true or false, got "ja"'],
    [f.client.withLeader('work' as never), 'work: must be a function, got "work"'],
    [
      f.client.listMembers({ signal: new AbortController() } as never),
      'signal: must be an AbortSignal, got an object',
    ],
  ];
  for (const [call, message] of calls) {
    const { code, message: said } = await failureOf(call);
    assert.deepEqual([code, said], ['INVALID_ARGUMENT', message]);
  }
  assert.equal(f.network.questions.length, 0);
});

test('createTestTier converts strings and numbers in options as a real cluster does', async () => {
  const clock = new VirtualClock();
  const tier = createTestTier({ election: 'payments', nodes: '2', clock } as never);
  assert.equal(tier.seeds.length, 2);
  await using client = tier.createClient();
  tier.elect({ address: 'one:80', metadata: { port: 8080 }, validityMs: '500' } as never);
  const { metadata, validForMs } = await client.getLeader();
  assert.deepEqual([metadata, validForMs], [{ port: '8080' }, 500]);
});
