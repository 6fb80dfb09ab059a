/**
 * Access to the lab's buttons: requests from other websites and from callers without the token are
 * refused.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { after, before, describe, it } from 'node:test';
import { createLogger } from '@herald/program/log';
import { startOperationsServer, type OperationsServer } from '@herald/program/http';
import { TestbedError } from '@herald/testbed';
import { addLabRoutes, refuseOtherHosts, type AskedControls } from './lab-routes.ts';

const token = 'a-token-of-the-lab';
const killing = { action: 'kill', target: 'elector-1' };

interface Asked {
  readonly method?: string;
  readonly path?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
}

describe('the routes behind the buttons', () => {
  const done: string[] = [];
  const controls: AskedControls = {
    targets: () => [],
    act: async (action, target) => {
      if (target === 'nobody') throw new TestbedError('bad-input', 'there is no process nobody');
      done.push(`${action} ${String(target)}`);
      return 'done';
    },
  };
  let given: AskedControls | undefined = controls;
  let server: OperationsServer;

  before(async () => {
    server = await startOperationsServer({
      listen: { host: '127.0.0.1', port: 0 },
      logger: createLogger({ name: 'test', level: 'fatal' }),
      register: async (routes) => {
        refuseOtherHosts(routes);
        await routes.register((scope, _options, isAdded) => {
          addLabRoutes(scope, { token, controls: () => given });
          isAdded();
        });
      },
    });
  });
  after(() => server.close());

  /** Avoids `fetch`, which would not let the test set the host and origin. */
  async function ask({ method = 'POST', path = '/lab/actions', headers, body = killing }: Asked) {
    const all = { 'content-type': 'application/json', 'x-herald-token': token, ...headers };
    const asked = request(`${server.url}${path}`, { method, headers: all, agent: false });
    asked.end(method === 'GET' ? undefined : JSON.stringify(body));
    const [answer] = (await once(asked, 'response')) as [IncomingMessage];
    return { status: answer.statusCode, text: (await answer.toArray()).join('') };
  }

  it("carry out the requests of the lab's own page", async () => {
    const { status, text } = await ask({ headers: { origin: server.url } });
    assert.deepEqual([status, JSON.parse(text)], [200, { text: 'done' }]);
    assert.deepEqual(done.splice(0), ['kill elector-1']);
  });

  const strangers: readonly (readonly [string, number, Asked])[] = [
    ['no token', 403, { headers: { 'x-herald-token': '' } }],
    ['a wrong token', 403, { headers: { 'x-herald-token': 'a-token-of-the-lax' } }],
    [
      'no token, by a path that is written otherwise',
      403,
      { path: '/%6cab/actions', headers: { 'x-herald-token': '' } },
    ],
    ['another website', 403, { headers: { origin: 'https://example.org' } }],
    ['a sandboxed frame', 403, { headers: { origin: 'null' } }],
    ['another port of this machine', 403, { headers: { origin: 'http://127.0.0.1:1' } }],
    [
      'a website whose name leads here',
      421,
      { headers: { host: 'example.org', origin: 'http://example.org' } },
    ],
    ['a name that only begins like ours', 421, { headers: { host: 'localhost.example.org' } }],
    ['GET, which a link or an image could do', 405, { method: 'GET' }],
    ['a form', 415, { headers: { 'content-type': 'application/x-www-form-urlencoded' } }],
    ['an action that there is not', 400, { body: { action: 'explode' } }],
    ['a process that there is not', 409, { body: { action: 'kill', target: 'nobody' } }],
  ];
  for (const [who, expected, asked] of strangers) {
    it(`refuse ${who}`, async () => {
      const { status, text } = await ask(asked);
      assert.equal(status, expected, text);
      assert.deepEqual(done, []);
    });
  }

  it('do not even list the targets without the token', async () => {
    const targets = { method: 'GET', path: '/lab/targets' } as const;
    assert.equal((await ask(targets)).status, 200);
    assert.equal((await ask({ ...targets, headers: { 'x-herald-token': '' } })).status, 403);
  });

  it('do nothing while the demonstration runs', async () => {
    given = undefined;
    const { status, text } = await ask({});
    given = controls;
    assert.equal(status, 409);
    assert.match(text, /demonstration/);
    assert.deepEqual(done, []);
  });
});
