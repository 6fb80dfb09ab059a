/** Tests that each public function warns of an unknown option, and still works. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createClient, createGrpcTransport, createOperator } from '@herald/client';
import { leaderChannel, registerHeraldResolver } from '@herald/client/grpc';
import { createTestTier } from '@herald/client/testing';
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

test('the client warns once of each unknown option, and names the nearest', async (context) => {
  const warnings = listen(context);
  const tier = createTestTier(wrong({ election: 'payments', node: 1 }));
  tier.elect(wrong({ address: '10.0.0.7:8080', validity: 1 }));
  await using client = tier.createClient(wrong({ cache: 0, http: { schema: 'https' } }));
  await client.getLeader(wrong({ verfy: true }));
  await client.getLeader(wrong({ verfy: true }));
  await client.withLeader(() => undefined, wrong({ idempotant: true }));
  await client.watchLeader(wrong({ renewals: true })).return?.();
  await client.convergence(wrong({ detail: true })).catch(() => undefined);
  await client.listMembers(wrong({ timeout: 1 }));
  leaderChannel(client, wrong({ waitForready: true }));
  registerHeraldResolver(wrong({ node: [] }));
  const elector = '127.0.0.1:1';
  const options = { election: 'payments', insecure: true };
  await createClient(wrong({ ...options, seeds: [elector], timeout: 1 })).close();
  await createGrpcTransport(wrong({ insecure: true, key: 'a' }))[Symbol.asyncDispose]();
  await using operator = createOperator(wrong({ elector, insecure: true, key: 'a' }));
  const signal = AbortSignal.abort();
  await assert.rejects(operator.stepDown(wrong({ election: 'payments', signal, reasons: '' })));
  await assert.rejects(operator.raiseLineage(wrong({ signal, dryrun: true })));
  assert.deepEqual(warnings(), [
    'createTestTier node nodes',
    'elect validity validityMs',
    'createClient cache cacheMs',
    'http schema scheme',
    'getLeader verfy verify',
    'withLeader idempotant idempotent',
    'watchLeader renewals includeRenewals',
    'convergence detail details',
    'listMembers timeout timeoutMs',
    'leaderChannel waitForready waitForReady',
    'registerHeraldResolver node nodes',
    'createClient timeout timeoutMs',
    'createGrpcTransport key keys',
    'createOperator key keys',
    'stepDown reasons reason',
    'raiseLineage dryrun dryRun',
  ]);
});

test('an elector warns of each unknown option, and still starts', async (context) => {
  await using etcd = await startEtcd();
  const warnings = listen(context);
  const elector = await createElector(
    wrong({
      elections: [{ name: 'payments', adress: '10.0.0.7:8080' }],
      etcd: { endpoints: etcd.endpoint, wait: 1 },
      insecure: true,
      listen: '127.0.0.1:0',
      ttl: 30,
    }),
  );
  const election = elector.election('payments');
  const guard = leaderGuard(elector, 'payments');
  election.schedule('0 3 * * *', () => undefined, wrong({ timeZone: 'Europe/Berlin' }));
  election.leadership(wrong({ signals: 1 }));
  guard.interceptor(wrong({ endStream: false }));
  guard.middleware(wrong({ stats: 425 }));
  await election.proclaim(wrong({ meta: {} }));
  await election.stepDown('', wrong({ gracefull: true }));
  await elector.pause(wrong({ grace: true }));
  await elector.close(wrong({ timeout: 1 }));
  assert.deepEqual(warnings(), [
    'createElector ttl ttlSeconds',
    'elections adress address',
    'etcd wait waitMs',
    'schedule timeZone timezone',
    'leadership signals signal',
    'interceptor endStream endStreams',
    'middleware stats status',
    'proclaim meta metadata',
    'stepDown gracefull graceful',
    'pause grace graceful',
    'close timeout timeoutMs',
  ]);
});
