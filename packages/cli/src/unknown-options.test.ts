/** Tests that a typo in an option's name fails a function that creates something, and that a method only warns. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createClient, createGrpcTransport, createOperator } from '@herald/client';
import { leaderChannel, registerHeraldResolver } from '@herald/client/grpc';
import { createTestTier } from '@herald/client/testing';
import { createTestElector } from '@herald/elector/memory';
import { startEtcd } from '@herald/testbed';
import { createElector, leaderGuard } from './index.ts';

/** Hides the mistake from the compiler, as plain JavaScript does. */
const wrong = (options: object): never => options as never;

function listen(context: { mock: typeof test.mock }): () => string[] {
  const { mock } = context.mock.method(process, 'emitWarning', () => undefined);
  return () =>
    mock.calls.flatMap(({ arguments: [text] }) => {
      const found = /^(.*): the option "(.*)" is unknown.* Did you mean (.*)\?$/.exec(String(text));
      return found === null ? [] : [found.slice(1).join(' ')];
    });
}

test('each function that creates something refuses a typo, and names the nearest option', async () => {
  await using client = createTestTier({ election: 'payments' }).createClient();
  const guard = leaderGuard(createTestElector({ elections: ['payments'] }).elector, 'payments');
  const elections = ['payments'];
  const refused: [(options: never) => unknown, object, string][] = [
    [createClient, { timeout: 1 }, 'timeoutMs'],
    [createClient, { http: { schema: 'https' } }, 'scheme'],
    [createGrpcTransport, { key: 'a' }, 'keys'],
    [createOperator, { key: 'a' }, 'keys'],
    [registerHeraldResolver, { node: [] }, 'nodes'],
    [registerHeraldResolver, { client: { cache: 0 } }, 'cacheMs'],
    [(given) => leaderChannel(client, given), { waitForready: true }, 'waitForReady'],
    [createElector, { elections, ttl: 30 }, 'ttlSeconds'],
    [createElector, { elections, key: 'a' }, 'keys'],
    [createElector, { elections: [{ name: 'payments', adress: 'a:1' }] }, 'address'],
    [createElector, { elections, etcd: { endpoint: 'a' } }, 'endpoints'],
    [(given) => guard.interceptor(given), { endStream: false }, 'endStreams'],
    [(given) => guard.middleware(given), { stats: 425 }, 'status'],
  ];
  for (const [create, given, meant] of refused) {
    await assert.rejects(Promise.resolve(wrong(given)).then(create), {
      code: 'INVALID_ARGUMENT',
      message: new RegExp(`is unknown. Did you mean ${meant}\\?$`),
    });
  }
  assert.throws(() => createTestTier(wrong({ election: 'a', node: 1 })), /Did you mean nodes/);
});

test('the client warns once of each unknown option, and names the nearest', async (context) => {
  const warnings = listen(context);
  const tier = createTestTier({ election: 'payments' });
  tier.elect(wrong({ address: '10.0.0.7:8080', validity: 1 }));
  await using client = tier.createClient(wrong({ ttl: undefined }));
  await client.getLeader(wrong({ verfy: true }));
  await client.getLeader(wrong({ verfy: true }));
  await client.withLeader(() => undefined, wrong({ idempotant: true }));
  await client.watchLeader(wrong({ renewals: true })).return?.();
  await client.convergence(wrong({ detail: true })).catch(() => undefined);
  await client.listMembers(wrong({ timeout: 1 }));
  await using operator = createOperator({ elector: '127.0.0.1:1', insecure: true });
  const signal = AbortSignal.abort();
  await assert.rejects(operator.stepDown(wrong({ election: 'payments', signal, reasons: '' })));
  await assert.rejects(operator.raiseLineage(wrong({ signal, dryrun: true })));
  assert.deepEqual(warnings(), [
    'elect validity validityMs',
    'getLeader verfy verify',
    'withLeader idempotant idempotent',
    'watchLeader renewals includeRenewals',
    'convergence detail details',
    'listMembers timeout timeoutMs',
    'stepDown reasons reason',
    'raiseLineage dryrun dryRun',
  ]);
});

test('the methods of an elector warn of each unknown option', async (context) => {
  await using etcd = await startEtcd();
  const warnings = listen(context);
  const elector = await createElector(
    wrong({
      elections: ['payments'],
      etcd: etcd.endpoint,
      insecure: true,
      listen: '127.0.0.1:0',
      ttl: undefined,
    }),
  );
  const election = elector.election('payments');
  election.schedule('0 3 * * *', () => undefined, wrong({ timeZone: 'Europe/Berlin' }));
  election.leadership(wrong({ signals: 1 }));
  await election.proclaim(wrong({ meta: {} }));
  await election.stepDown('', wrong({ gracefull: true }));
  await elector.pause(wrong({ grace: true }));
  await elector.close(wrong({ timeout: 1 }));
  assert.deepEqual(warnings(), [
    'schedule timeZone timezone',
    'leadership signals signal',
    'proclaim meta metadata',
    'stepDown gracefull graceful',
    'pause grace graceful',
    'close timeout timeoutMs',
  ]);
});
