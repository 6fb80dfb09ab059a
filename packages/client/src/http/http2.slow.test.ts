/** The protocol of `client.fetch` over TLS. */
import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { patienceMs } from '@herald/testbed';
import { Agent } from 'undici-8';
import { NotLeaderError } from '../call/work-failure.ts';
import { createTestTier } from '../memory/index.ts';
import { atSuccessor, failOver } from '../test-support/http-leaders.ts';
import { serveTls, type TlsServer } from '../test-support/https-service.ts';

/**
 * The leader answers with the protocol of each request. At `/go-away` it first sends GOAWAY, once in each connection.
 */
async function setUp(t: TestContext, kind: TlsServer) {
  const ran: string[] = [];
  const told = new Set<unknown>();
  const leader = await serveTls(kind, (request, response) => {
    const session = request.httpVersion === '2.0' ? request.stream.session : undefined;
    if (request.url === '/go-away' && !told.has(session)) {
      told.add(session);
      session?.goaway();
    }
    ran.push(String(request.headers['call']));
    text(request).then(
      () => response.end(request.httpVersion),
      () => undefined,
    );
  });
  const tier = createTestTier({ election: 'payments' });
  tier.elect({ address: leader.address });
  const client = tier.createClient({ timeoutMs: patienceMs, http: { scheme: 'https' } });
  t.after(() => client.close());
  t.after(() => leader[Symbol.dispose]());
  let calls = 0;
  const post = (path: string, more = {}): Promise<string> =>
    outcomeOf(
      client.fetch(path, { method: 'POST', body: '1', headers: { call: `${++calls}` }, ...more }),
    );
  return { leader, post, ran };
}

const outcomeOf = (sent: Promise<Response>): Promise<string> =>
  sent.then((response) => response.text()).catch(() => 'failed');

for (const kind of ['both protocols', 'HTTP/2'] as const) {
  test(`a leader with ${kind} gets the same protocol as from the standard fetch`, async (t) => {
    const { leader, post } = await setUp(t, kind);
    assert.equal(await outcomeOf(fetch(`https://${leader.address}/`)), '2.0');
    assert.equal(await post('/'), '2.0');
  });
}

test('an Agent without allowH2 keeps to HTTP/1.1, so GOAWAY fails no call', async (t) => {
  const { post } = await setUp(t, 'both protocols');
  const dispatcher = new Agent({ allowH2: false });
  t.after(() => dispatcher.destroy());
  const answers = Array.from({ length: 16 }, () => post('/go-away', { dispatcher }));
  assert.deepEqual(new Set(await Promise.all(answers)), new Set(['1.1']));
});

for (const body of ['1', null]) {
  test(`P5.5: a POST with the body ${body} is not repeated after GOAWAY, because Node's server may have run it`, async (t) => {
    const { post, ran } = await setUp(t, 'both protocols');
    await post('/');
    await Promise.all(Array.from({ length: 16 }, () => post('/go-away', { body })));
    assert.ok(ran.length > 1);
    assert.deepEqual(ran, [...new Set(ran)]);
    assert.equal(await post('/'), '2.0');
  });
}

test('an idempotent request is sent again after GOAWAY', async (t) => {
  const { post } = await setUp(t, 'both protocols');
  await post('/');
  const init = { body: null, idempotent: true };
  const answers = Array.from({ length: 4 }, () => post('/go-away', init));
  assert.deepEqual(new Set(await Promise.all(answers)), new Set(['2.0']));
});

test('P5.3: a request of fetch over HTTP/2 counts once, so its own refusal is followed', async () => {
  using leader = await serveTls('HTTP/2', (_request, response) => response.writeHead(503).end());
  const outcome = await failOver(leader.address, async ({ address }, { headers }) => {
    await fetch(`https://${address}/pay?to=7`, { method: 'POST', headers });
    throw new NotLeaderError();
  });
  assert.equal(outcome, atSuccessor);
});
