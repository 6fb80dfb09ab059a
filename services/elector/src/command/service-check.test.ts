/** An elector beside a real service that dies, hangs, reports a failure, and comes back. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, get, type RequestListener } from 'node:http';
import { createServer as createTcpServer } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { parseElectionName } from '@herald/core';
import { heraldWith, ProgramHere } from '@herald/program/test-support';
import { HealthImplementation } from 'grpc-health-check';
import {
  eventually,
  listenOnLoopback,
  patienceMs,
  startEtcd,
  startHerald,
  takeFreePorts,
  type EtcdServer,
} from '@herald/testbed';
import { CheckError, healthOf, problemOf } from '../health/health.ts';
import type { ElectorClock } from '../time/clock.ts';
import { electorCommand } from './elector-command.ts';
import { createHealthCheck } from './service-check.ts';

const herald = heraldWith(electorCommand);

describe('the service beside an elector', () => {
  let etcd: EtcdServer;
  before(async () => {
    etcd = await startEtcd();
  });
  after(async () => {
    await etcd[Symbol.asyncDispose]();
  });

  /** The lease outlives the test, so a successor can lead only because the leader stepped down. */
  const wordsOf = (id: string, election: string, port: number, ...more: string[]): string[] => [
    ...['elector', '--insecure', '--id', id, '--cluster', 'test', '--ttl', '60s'],
    ...['--election', `${election}=127.0.0.1:${port}`, '--etcd', etcd.endpoint],
    ...['--listen', '127.0.0.1:0', '--etcd-wait', '5m', ...more],
  ];
  /** On a busy machine, even a healthy service misses the default time limit. */
  const patient = ['--check-timeout', `${patienceMs}ms`];
  const elector = (...parts: Parameters<typeof wordsOf>) =>
    new ProgramHere(herald, [...wordsOf(...parts), ...patient]);

  const inLine = async (election: string): Promise<readonly string[]> => {
    const keys = await etcd.keys(`herald/test/${election}/`);
    return keys.map(({ value }) => (JSON.parse(value) as { id: string }).id);
  };

  test('when it dies, the next one leads at once; when it is back, its elector is on standby', async () => {
    await using first = new Service();
    await using second = new Service();
    for (const each of [first, second]) await each.start();
    await using a = elector('a', 'death', first.port);
    await a.logged('leadership started');
    await using b = elector('b', 'death', second.port);
    await eventually('b is on standby', async () => (await inLine('death')).length === 2);
    await first.stop();
    const ended = await a.logged('leadership ended');
    assert.match(String(ended['reason']), /unhealthy: .*ECONNREFUSED/);
    await b.logged('leadership started');
    assert.deepEqual(await inLine('death'), ['b']);
    await first.start();
    await eventually('a is on standby', async () => (await inLine('death')).join() === 'b,a');
  });

  test('an elector is not a candidate until its service is up', async () => {
    await using service = new Service();
    await service.start();
    await service.stop();
    await using a = elector('a', 'late', service.port);
    const { trouble } = await a.logged('trouble while checking health');
    const cause = `connect ECONNREFUSED 127.0.0.1:${service.port}`;
    assert.equal(trouble, `the health check failed: ${cause}`);
    assert.deepEqual(await inLine('late'), []);
    await service.start();
    await a.logged('leadership started');
  });

  test('a service that hangs costs the leadership', async () => {
    let hangs = false;
    await using service = new Service((_, response) => {
      if (!hangs) response.end('well');
    });
    await service.start();
    await using a = new ProgramHere(
      herald,
      wordsOf('a', 'late-answers', service.port, '--check', service.url),
    );
    await a.logged('leadership started');
    hangs = true;
    const ended = await a.logged('leadership ended');
    assert.match(String(ended['reason']), /unhealthy: the health check took longer than 1000 ms/);
  });

  test('an HTTP error fails the check', async () => {
    let statusCode = 204;
    await using service = new Service((_, response) => response.writeHead(statusCode).end());
    await service.start();
    await using a = elector('a', 'error', service.port, '--check', service.url);
    await a.logged('leadership started');
    statusCode = 503;
    const ended = await a.logged('leadership ended');
    assert.match(String(ended['reason']), /answered 503/);
  });

  test("gRPC's health protocol works, even if a web proxy is set in the environment", async () => {
    const server = new Server();
    const health = new HealthImplementation({ payments: 'SERVING' });
    health.addToServer(server);
    const port = await new Promise<number>((resolve, reject) => {
      server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) => {
        if (error === null) resolve(bound);
        else reject(error);
      });
    });
    try {
      const env = { http_proxy: `http://127.0.0.1:${port}` }; // not a real proxy
      const check = ['--check', `grpc://127.0.0.1:${port}/payments`];
      await using a = startHerald(wordsOf('a', 'grpc', port, ...check, ...patient), env);
      await a.logged('leadership started');
      health.setStatus('payments', 'NOT_SERVING');
      const ended = await a.logged('leadership ended');
      assert.match(String(ended['reason']), /the health check returned false/);
    } finally {
      server.forceShutdown();
    }
  });
});

test('late answers over HTTP make a service unhealthy only if there are three in a row', async () => {
  let limit = new AbortController();
  let isLate = false;
  // The service decides when a check's time is over.
  const clock = {
    nowMs: () => 0,
    sleep: () => Promise.resolve(),
    timeout: () => (limit = new AbortController()),
  } as unknown as ElectorClock;
  await using service = new Service((_, response) => {
    if (isLate) limit.abort();
    else response.end('well');
  });
  await service.start();
  const check = createHealthCheck(new URL(service.url), []);
  const checked = () => ({ election: parseElectionName('payments'), address: '' });
  const health = healthOf(check, checked, { clock }, new AbortController().signal);
  for (isLate of [false, true, false, true, true])
    assert.equal(problemOf((await health.next()).value!), undefined);
  assert.match(String(problemOf((await health.next()).value!)), /took longer than 1000 ms/);
});

describe('P5.8: a service hangs only if its checks time out', () => {
  type Step = 'passes' | 'late' | 'reset' | 'refused' | '503';
  const overHttp: readonly (readonly [readonly Step[], boolean])[] = [
    [['late', 'late', 'late'], true],
    [['reset', 'passes', 'late', 'late', 'late'], true],
    [['refused'], false],
    [['503'], false],
    [['reset', 'reset', 'reset'], false],
    [['reset', 'late', 'late'], false],
    [['late', 'reset', 'late'], false],
    [['late', 'late', 'reset'], false],
    [['late', 'late', 'refused'], false],
    [['late', 'late', '503'], false],
    [['late', 'late', 'passes', 'reset', 'reset', 'late'], false],
  ];

  /** The service decides when a check's time is over. */
  function checksOf(check: Parameters<typeof healthOf>[0]) {
    let limit = new AbortController();
    const clock = {
      nowMs: () => 0,
      sleep: () => Promise.resolve(),
      timeout: () => (limit = new AbortController()),
    } as unknown as ElectorClock;
    const checked = () => ({ election: parseElectionName('payments'), address: '' });
    const health = healthOf(check, checked, { clock }, new AbortController().signal);
    return {
      next: async () => problemOf((await health.next()).value!),
      timeOut: () => {
        limit.abort();
      },
    };
  }

  for (const [steps, isHang] of overHttp) {
    test(`over HTTP: ${steps.join(', ')}`, async () => {
      let step: Step = 'passes';
      await using service = new Service(({ socket }, response) => {
        if (step === 'late') checks.timeOut();
        else if (step === 'reset') socket.resetAndDestroy();
        else response.writeHead(step === '503' ? 503 : 200).end();
      });
      await service.start();
      const checks = checksOf(createHealthCheck(new URL(service.url), []));
      let problem = await checks.next();
      for (step of steps) {
        assert.equal(problem, undefined);
        if (step === 'refused') await service.stop();
        problem = await checks.next();
      }
      assert.ok(problem !== undefined);
      assert.equal(CheckError.isHang(problem), isHang);
    });
  }

  for (const [name, wait] of [
    ['fetch', (url: string, signal: AbortSignal) => fetch(url, { signal })],
    ['node:http', (url: string, signal: AbortSignal) => once(get(url, { signal }), 'response')],
  ] as const) {
    test(`a function whose own limit ends ${name} fails at once, as a hang`, async () => {
      await using service = new Service(() => undefined);
      await service.start();
      let isLate = false;
      const checks = checksOf(async () => {
        if (isLate) await wait(service.url, AbortSignal.timeout(10));
        return true;
      });
      assert.equal(await checks.next(), undefined);
      isLate = true;
      assert.ok(CheckError.isHang(await checks.next()));
    });
  }

  for (const isHang of [true, false]) {
    test(`over gRPC: ${isHang ? 'late' : 'reset'} three times`, async () => {
      await using server = createTcpServer((socket) => {
        socket
          .on('error', () => undefined)
          .once('data', () => {
            if (isHang) checks.timeOut();
            socket.resetAndDestroy();
          });
      });
      const port = await listenOnLoopback(server);
      const checks = checksOf(createHealthCheck(new URL(`grpc://127.0.0.1:${port}`), []));
      await checks.next();
      await checks.next();
      assert.equal(CheckError.isHang(await checks.next()), isHang);
    });
  }
});

/** A service over HTTP that can end and come back on the same port. */
class Service implements AsyncDisposable {
  readonly #answer: RequestListener;
  #server = createServer();
  port = 0;

  constructor(answer: RequestListener = (_, response) => response.end()) {
    this.#answer = answer;
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}/healthz`;
  }

  async start(): Promise<void> {
    // While it is stopped, the system could give an ordinary port to any other server.
    if (this.port === 0) [this.port] = (await takeFreePorts(1)) as [number];
    this.#server = createServer(this.#answer).listen(this.port, '127.0.0.1');
    await once(this.#server, 'listening');
  }

  async stop(): Promise<void> {
    if (!this.#server.listening) return;
    const closed = once(this.#server, 'close');
    this.#server.close();
    this.#server.closeAllConnections();
    await closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

test('a check at a port of another protocol names that as the cause', async () => {
  await using server = createTcpServer((socket) => {
    socket.on('error', () => undefined).once('data', () => socket.write('SSH-2.0-other\r\n'));
  });
  const port = await listenOnLoopback(server);
  for (const [scheme, message] of [
    ['http', 'that port does not speak HTTP/1'],
    ['grpc', 'that port does not speak gRPC'],
  ] as const) {
    const check = createHealthCheck(new URL(`${scheme}://127.0.0.1:${port}`), []);
    const asked = { election: 'a', address: 'a:1', signal: AbortSignal.timeout(patienceMs) };
    await assert.rejects(async () => check?.(asked), { message });
  }
});
