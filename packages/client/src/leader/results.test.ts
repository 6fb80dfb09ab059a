import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { HeraldClientError } from '../errors.ts';
import { createOperatorOver } from '../operator.ts';
import { claim, election, fixture, vacancy, version } from '../test-support/fixture.ts';
import type { OperatorTransport } from '../transport.ts';
import { NotLeaderError } from '../call/work-failure.ts';

const throughJson = (value: unknown) =>
  JSON.parse(JSON.stringify(value)) as Record<string, unknown>;

test('leaders, vacancies and versions can be written as JSON, and cloned', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(7));
  f.network.at('elector-7:70').hold(claim(7));
  f.network.at('elector-7:70').leadsUntilMs = Infinity;
  const asked = Promise.all([f.client.getLeader(), f.client.getLeader({ verify: true })]);
  await f.clock.advance(100);
  const cached = await f.client.getLeader();
  const results = [...(await asked), cached, f.client.leader];
  f.network.at('a:1').hold(vacancy(7, 7 + 1));
  await f.clock.advance(1);
  assert.equal(f.client.leader?.status, 'vacant');
  for (const result of [...results, f.client.leader]) {
    assert.equal(throughJson(result)['epoch'], '7');
    assert.deepEqual(Object.keys(throughJson(result)), Object.keys(structuredClone(result ?? {})));
  }
  const written = { lineage: 0, epoch: '7', sequence: '7', renewal: 0 };
  assert.deepEqual(throughJson(cached.version), written);
  assert.deepEqual(cached.version, version(7));
  assert.match(inspect(cached), /^\{\s+status: 'current'/);
});

test('epochs are serialized with BigInt.prototype.toJSON if the program defines it', async (t) => {
  await using f = fixture({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(7));
  const leader = await f.client.getLeader();
  Reflect.set(BigInt.prototype, 'toJSON', function (this: bigint) {
    return Number(this);
  });
  t.after(() => Reflect.deleteProperty(BigInt.prototype, 'toJSON'));
  for (const value of [leader, leader.version, new NotLeaderError('no', { epoch: 7n })])
    assert.equal(throughJson(value)['epoch'], 7);
});

test('an error prints in a few lines, and its JSON has every attempt', () => {
  const attempt = { endpoint: 'a:1', what: 'work', durationMs: 1, outcome: 'lost' } as const;
  const attempts = Array.from({ length: 32 }, () => attempt);
  const cause = new Error('outer', { cause: new Error('inner') });
  const error = new HeraldClientError('UNREACHABLE', 'no', { attempts, cause });
  // These are the options with which Node prints an uncaught error.
  assert.ok(inspect(error, { customInspect: false, depth: 5 }).split('\n').length <= 20);
  assert.equal(error.cause, cause);
  const counts = { redirects: 0, retries: 0, mayHaveRun: false, retryAfterMs: 0 };
  const fields = { code: 'UNREACHABLE', attempts, ...counts, name: 'HeraldClientError' };
  assert.equal(JSON.stringify(error), JSON.stringify(fields));
});

test('NotLeaderError and operator results can be serialized as JSON', async () => {
  assert.equal(throughJson(new NotLeaderError('no', { epoch: 7n }))['epoch'], '7');
  const transport: Partial<OperatorTransport> = {
    stepDown: () => Promise.resolve({ steppedDown: true, epoch: 7n, successor: undefined }),
  };
  const operator = createOperatorOver({
    elector: 'a:1',
    transport: transport as OperatorTransport,
  });
  assert.deepEqual(throughJson(await operator.stepDown({ election })), {
    steppedDown: true,
    epoch: '7',
  });
});
