/** P5.3: work that sends several requests, beside other work of the same process. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request, type IncomingMessage, type RequestListener } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@herald/testbed';
import { NotLeaderError } from '../call/work-failure.ts';
import { HeraldClientError } from '../errors.ts';
import { atSuccessor, closedPort, failOver, startServer } from '../test-support/http-leaders.ts';

type Headers = Readonly<Record<string, string>>;
type Send = (url: string, headers: Headers, method?: string) => Promise<void>;

const senders: Record<string, Send> = {
  fetch: async (url, headers, method = 'POST') => {
    NotLeaderError.throwIfRefused(await fetch(url, { method, headers }));
  },
  'node:http': async (url, headers, method = 'POST') => {
    const sent = request(url, { method, headers }).end();
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    NotLeaderError.throwIfRefused(response.resume());
  },
};

/** Each answer closes its connection, so that the next request has to connect. */
const answer: RequestListener = ({ url }, response) => {
  response.setHeader('connection', 'close');
  if (url === '/guard') response.setHeader('herald-reason', 'NOT_LEADER');
  response.writeHead({ '/guard': 425, '/421': 421, '/503': 503 }[url ?? ''] ?? 200).end();
};

const shown = (outcome: unknown): unknown =>
  outcome instanceof HeraldClientError && outcome.mayHaveRun ? 'may have run' : outcome;

test('P5.3: a POST is not repeated if its leader redirects it and crashes', async () => {
  using leader = await startServer((_request, response) => {
    response.writeHead(303, { location: '/receipt', connection: 'close' });
    response.end(() => leader[Symbol.dispose]());
  });
  const outcome = await failOver(leader.address, ({ address }, { headers }) =>
    fetch(`http://${address}/`, { method: 'POST', headers }),
  );
  assert.deepEqual([shown(outcome), leader.requests], ['may have run', 1]);
});

test('P5.3: a request on a kept Unix socket counts, and leaves no listener there', async (t) => {
  await using folder = await temporaryFolder('herald-sent');
  const socketPath = join(folder.path, 's');
  const server = createServer((_request, response) => response.end()).listen(socketPath);
  t.after(() => server.close().closeAllConnections());
  const post = async (headers: Headers) => {
    const sent = request({ socketPath, method: 'POST', headers }).end();
    sent.on('response', (response) => response.resume());
    await once(sent, 'close');
    return [sent.reusedSocket, sent.socket?.listenerCount('connect')];
  };
  await post({});
  const outcome = await failOver(`127.0.0.1:${String(await closedPort())}`, async (at, work) => {
    assert.deepEqual(await post(work.headers), [true, 0]);
    await fetch(`http://${at.address}/`, { headers: work.headers });
  });
  assert.equal(shown(outcome), 'may have run');
});

for (const [name, send] of Object.entries(senders)) {
  /** Runs `before` in the work, and then crashes the leader and sends a request. */
  const afterCrash = async (before: (url: string, headers: Headers) => Promise<unknown>) => {
    using leader = await startServer(answer);
    const url = `http://${leader.address}`;
    const outcome = await failOver(leader.address, async (_leader, { headers }) => {
      await before(url, headers);
      leader[Symbol.dispose]();
      await send(url, headers);
    });
    return shown(outcome);
  };

  test(`P5.3: ${name}: a connect error proves nothing after a request that may be the work's`, async () => {
    assert.equal(await afterCrash(send), 'may have run');
    assert.equal(await afterCrash((url) => send(url, {})), 'may have run');
    const nested = (url: string) =>
      failOver(new URL(url).host, (_leader, { headers }) => send(url, headers));
    assert.equal(await afterCrash(nested), 'may have run');
  });

  test(`P5.3: ${name}: work fails over after a refusal, or a request to another server`, async () => {
    using other = await startServer(answer);
    assert.equal(await afterCrash(() => send(`http://${other.address}`, {})), atSuccessor);
    for (const path of ['/guard', '/421']) {
      const refused = (url: string, headers: Headers) => send(url + path, headers).catch(String);
      assert.equal(await afterCrash(refused), atSuccessor);
    }
  });

  test(`P5.3: ${name}: calls that begin after a crash fail over, with or without headers`, async () => {
    using leader = await startServer(answer);
    await failOver(leader.address, () => send(`http://${leader.address}`, {}));
    leader[Symbol.dispose]();
    for (const address of [leader.address, `localhost:${String(await closedPort())}`]) {
      const calls = [true, false, true, false].map((hasHeaders) =>
        failOver(address, (_leader, { headers }) =>
          send(`http://${address}`, hasHeaders ? headers : {}),
        ),
      );
      assert.deepEqual(await Promise.all(calls), Array(4).fill(atSuccessor));
    }
  });

  test(`P5.3: ${name}: a refusal is followed, unless a write of the same work came before it`, async () => {
    using leader = await startServer(answer);
    const url = `http://${leader.address}`;
    const refusedAfter = async (before: (headers: Headers) => Promise<unknown>) =>
      shown(
        await failOver(leader.address, async (_leader, { headers }) => {
          await before(headers);
          await send(`${url}/guard`, headers);
        }),
      );
    assert.equal(await refusedAfter((headers) => send(url, headers)), 'may have run');
    assert.equal(await refusedAfter((headers) => send(url, headers, 'GET')), atSuccessor);
    assert.equal(await refusedAfter(() => send(url, {})), atSuccessor);
    const otherCall = () => failOver(leader.address, (_leader, { headers }) => send(url, headers));
    assert.equal(await refusedAfter(otherCall), atSuccessor);
    const ownRefusal = await failOver(leader.address, async (_leader, { headers }) => {
      await send(`${url}/503`, headers);
      throw new NotLeaderError();
    });
    assert.equal(ownRefusal, atSuccessor);
  });
}
