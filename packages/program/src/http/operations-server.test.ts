import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { Gauge, Registry } from '@prometheus-io/client';
import { eventually, patienceMs } from '@herald/testbed';
import { processLimits } from '../limits.ts';
import { createLogger } from '../log/logger.ts';
import { startOperationsServer, type OperationsServerOptions } from './operations-server.ts';
import { ProcessError } from '../process-error.ts';

const logLines: string[] = [];
const logger = createLogger({
  name: 'test',
  level: 'info',
  destination: { write: (line) => void logLines.push(line) },
});
const listen = { host: '127.0.0.1', port: 0 };

function start(options: Partial<OperationsServerOptions> = {}) {
  return startOperationsServer({ listen, logger, ...options });
}

async function get(
  url: string,
  init: RequestInit = {},
): Promise<{ status: number; body: unknown }> {
  const response = await fetch(url, { signal: AbortSignal.timeout(patienceMs), ...init });
  return { status: response.status, body: await response.json() };
}

describe('operations server', () => {
  test('/livez answers without naming the server software', async () => {
    await using server = await start();
    const response = await fetch(`${server.url}/livez`, {
      signal: AbortSignal.timeout(patienceMs),
    });
    assert.equal(response.status, 200);
    assert.deepEqual(await response.json(), { status: 'live' });
    assert.equal(response.headers.get('server'), null);
    assert.equal(response.headers.get('x-powered-by'), null);
  });

  test('no connection is kept alive while they are scarce, and refusals are logged once', async (t) => {
    const usual = { ...processLimits };
    Object.assign(processLimits, { httpConnectionsMax: 4, httpKeptConnectionsMax: 2 });
    await using server = await start().finally(() => Object.assign(processLimits, usual));
    const open = () => {
      const socket = connect(Number(new URL(server.url).port), '127.0.0.1');
      t.after(() => socket.destroy());
      return socket.on('error', () => undefined);
    };
    for (const expected of ['keep-alive', 'keep-alive', 'close', 'close', 'close', 'close']) {
      const socket = open();
      socket.write('GET /livez HTTP/1.1\r\nhost: a\r\n\r\n');
      assert.match(String(await once(socket, 'data')), new RegExp(`connection: ${expected}`, 'i'));
      if (expected === 'close') await once(socket, 'close');
    }
    const refusals = () => logLines.filter((line) => line.includes('there are too many')).length;
    assert.equal(refusals(), 0);
    const silent = Array.from({ length: 5 }, () => open().resume());
    await eventually('three refusals', () => silent.filter(({ closed }) => closed).length >= 3);
    assert.equal(refusals(), 1);
  });

  test('/readyz names each check and its reason', async () => {
    let links = 0;
    await using server = await start({
      checks: {
        links: () => ({ ready: links > 0, reason: `${links} links` }),
        record: () => ({ ready: true, reason: 'epoch 17' }),
      },
    });
    assert.deepEqual(await get(`${server.url}/readyz`), {
      status: 503,
      body: {
        status: 'not ready',
        checks: {
          links: { ready: false, reason: '0 links' },
          record: { ready: true, reason: 'epoch 17' },
        },
      },
    });
    links = 4;
    const { status, body } = await get(`${server.url}/readyz`);
    assert.equal(status, 200);
    assert.equal((body as { status: string }).status, 'ready');
  });

  test('an outage of etcd changes neither a good nor a bad answer for a rollout', async () => {
    const reason = '';
    const outage = { ready: false, reason, isUnknown: true };
    const states = [outage, { ready: true, reason }, outage, { ready: false, reason }, outage];
    await using server = await start({ checks: { elections: () => states.shift()! } });
    const seen = [];
    while (states.length > 0) seen.push((await get(`${server.url}/readyz?for=rollout`)).status);
    assert.deepEqual(seen, [503, 200, 200, 503, 503]);
  });

  test('a check that throws is not ready, with the reason', async () => {
    await using server = await start({
      checks: {
        links: () => {
          throw new Error('no table');
        },
      },
    });
    const { status, body } = await get(`${server.url}/readyz`);
    assert.equal(status, 503);
    assert.match(JSON.stringify(body), /the check failed: Error: no table/);
  });

  test('/readyz answers 503 while the process stops, and /livez does not', async () => {
    const stopping = new AbortController();
    await using server = await start({ signal: stopping.signal });
    assert.equal((await get(`${server.url}/readyz`)).status, 200);
    stopping.abort();
    const { status, body } = await get(`${server.url}/readyz`);
    assert.equal(status, 503);
    assert.match(JSON.stringify(body), /this process is stopping/);
    assert.equal((await get(`${server.url}/livez`)).status, 200);
  });

  test('/metrics serves the registry with the metrics of the process', async () => {
    const registry = new Registry();
    new Gauge({ name: 'herald_links', help: 'Links', registers: [registry] }).set(4);
    await using server = await start({ registry });
    const response = await fetch(`${server.url}/metrics`, {
      signal: AbortSignal.timeout(patienceMs),
    });
    assert.match(response.headers.get('content-type') ?? '', /^text\/plain; version=0\.0\.4/);
    const text = await response.text();
    assert.match(text, /^herald_links 4$/m);
    assert.match(text, /^process_resident_memory_bytes \d+$/m);
  });

  test('/metrics does not exist without a registry', async () => {
    await using server = await start();
    assert.equal((await get(`${server.url}/metrics`)).status, 404);
  });

  test('unknown routes are 404 with problem details', async () => {
    await using server = await start();
    assert.deepEqual(await get(`${server.url}/nope`), {
      status: 404,
      body: {
        type: 'about:blank',
        title: 'Not Found',
        status: 404,
        detail: 'no route GET /nope',
      },
    });
    const { headers } = await fetch(`${server.url}/nope`, {
      signal: AbortSignal.timeout(patienceMs),
    });
    assert.match(headers.get('content-type') ?? '', /^application\/problem\+json\b/);
  });

  test('every refusal has problem details, also for odd paths and requests', async () => {
    await using server = await start({
      register: (routes) => {
        routes.get('/v1/of/:name', () => ({}));
      },
    });
    const long = 'x'.repeat(processLimits.httpParameterCharactersMax + 1);
    const requests = [
      ['GET /%zz HTTP/1.1\r\nhost: a', 400],
      ['GET /v1/of/%ff HTTP/1.1\r\nhost: a', 400],
      [`GET /v1/of/${long} HTTP/1.1\r\nhost: a`, 414],
      ['GET /no/such/\u0007 HTTP/1.1\r\nhost: a', 400],
      ['PROPFIND /livez HTTP/1.1\r\nhost: a', 404],
      [`GET / HTTP/1.1\r\nhost: a\r\nx: ${'x'.repeat(20_000)}`, 431],
      ['no request', 400],
    ] as const;
    for (const [request, status] of requests) {
      const socket = connect(server.address.port, server.address.host);
      socket.write(`${request}\r\nconnection: close\r\n\r\n`);
      const [head = '', body = ''] = (await text(socket)).split('\r\n\r\n');
      assert.match(head, new RegExp(`^HTTP/1.1 ${status} `), request.slice(0, 40));
      assert.match(head, /^content-type: application\/problem\+json\b/im, request.slice(0, 40));
      assert.equal((JSON.parse(body) as { status: number }).status, status);
    }
  });

  test('an unsupported method gets 405, with the allowed methods', async () => {
    await using server = await start();
    for (const path of ['/livez', '/openapi.json']) {
      for (const init of [{ method: 'DELETE' }, { method: 'POST', body: 'x' }, { method: 'PUT' }]) {
        const signal = AbortSignal.timeout(patienceMs);
        const response = await fetch(`${server.url}${path}`, { signal, ...init });
        assert.equal(response.status, 405);
        assert.equal(response.headers.get('allow'), 'GET, HEAD');
        assert.match(response.headers.get('content-type') ?? '', /^application\/problem\+json\b/);
        assert.match(await response.text(), new RegExp(`${init.method} is not possible here`));
      }
      const head = await fetch(`${server.url}${path}`, { method: 'HEAD' });
      assert.equal(head.status, 200);
    }
  });

  test('routes can be added, large bodies are refused, and failures appear in the log only', async () => {
    await using server = await start({
      register: (routes) => {
        routes.post('/v1/echo', (request) => request.body);
        routes.get('/v1/fail', () => {
          throw new Error('inner detail');
        });
      },
    });
    const headers = { 'content-type': 'application/json' };
    const echo = (body: string) => get(`${server.url}/v1/echo`, { method: 'POST', headers, body });
    assert.deepEqual(await echo('{"a":1}'), { status: 200, body: { a: 1 } });
    const large = await echo(JSON.stringify('x'.repeat(processLimits.httpBodyBytesMax)));
    assert.equal(large.status, 413);
    assert.equal((await echo('{')).status, 400);
    const failed = await get(`${server.url}/v1/fail`);
    assert.equal(failed.status, 500);
    assert.ok(!JSON.stringify(failed.body).includes('inner detail'));
    assert.ok(logLines.some((line) => line.includes('inner detail')));
  });

  test('a port in use is a clear error with its own exit code', async () => {
    await using first = await start();
    await assert.rejects(start({ listen: first.address }), (error) => {
      assert.ok(error instanceof ProcessError);
      assert.equal(error.code, 'ADDRESS_UNAVAILABLE');
      assert.equal(
        error.message,
        `operations server: 127.0.0.1:${first.address.port} is already in use; stop what holds it or choose another`,
      );
      return true;
    });
  });

  test(
    'the server closes at once with idle and busy connections, and can be closed twice',
    {
      timeout: patienceMs,
    },
    async () => {
      const server = await start({
        register: (routes) => {
          routes.get('/v1/never', () => new Promise(() => undefined));
        },
      });
      await get(`${server.url}/livez`);
      const socket = connect(server.address.port, server.address.host);
      const closed = new Promise((resolve) => socket.once('close', resolve));
      socket.on('error', () => undefined);
      await new Promise((resolve) => socket.once('connect', resolve));
      const busy = assert.rejects(fetch(`${server.url}/v1/never`));
      // The first byte of a busy request has arrived once a later request is answered.
      await get(`${server.url}/livez`);
      await Promise.all([server.close(), closed, busy]);
      await server.close();
      await assert.rejects(
        fetch(`${server.url}/livez`, { signal: AbortSignal.timeout(patienceMs) }),
      );
    },
  );
});

test('P9.2: no cache may keep an answer', async () => {
  await using server = await start();
  for (const path of ['/livez', '/readyz'])
    assert.equal((await fetch(server.url + path)).headers.get('cache-control'), 'no-store', path);
});
