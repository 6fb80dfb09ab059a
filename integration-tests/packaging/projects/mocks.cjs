const assert = require('node:assert/strict');
const { leaderGuard } = require('herald');
const { createTestElector, startTestEtcd } = require('herald/testing');
const { createMocks } = require('node-mocks-http');

async function main() {
  const kit = createTestElector({ elections: ['payments'] });
  const guarded = leaderGuard(kit.elector, 'payments').middleware();
  const send = () => {
    const { req, res } = createMocks({ method: 'POST', url: '/payments' });
    guarded(req, res, () => res.status(201).end());
    return res.statusCode;
  };
  assert.equal(send(), 421);
  await kit.grant();
  assert.equal(send(), 201);

  const msw = require('msw/node').setupServer();
  const nock = () => require('nock').disableNetConnect();
  for (const block of [() => msw.listen({ onUnhandledRequest: 'error' }), nock]) {
    block();
    const etcd = await startTestEtcd();
    await etcd.restart();
    await etcd.close();
    msw.close();
  }

  // This release blocks sockets too.
  require('nock').restore();
  (await import('nock-15')).default.disableNetConnect();
  await assert.rejects(startTestEtcd(), /nock blocks the connection to etcd: allow loopback/);
}

void main();
