/** P5.3: which refusals prove that work did not run. Also covers errors from another realm or copy of a package. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type LookupFunction } from 'node:net';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { HeraldClientError } from '../errors.ts';
import { readGrpcFailure } from '../grpc/grpc-work-failure.ts';
import { atSuccessor, closedPort, failOver, startServer } from '../test-support/http-leaders.ts';
import { NotLeaderError } from '../call/work-failure.ts';

const errorWith = (message: string, fields: object, kind = Error): Error =>
  Object.assign(new kind(message), fields);

const refusedAt = (address: string, port: number, kind = Error): Error =>
  errorWith('refused', { code: 'ECONNREFUSED', syscall: 'connect', address, port }, kind);

const unknownHost = (hostname: string): Error =>
  errorWith('unknown', { code: 'ENOTFOUND', syscall: 'getaddrinfo', hostname });

const connectTimeout = (detail: string): Error =>
  errorWith(`Connect Timeout Error${detail}`, { code: 'UND_ERR_CONNECT_TIMEOUT' });

async function isRepeated(address: string, error: Error): Promise<boolean> {
  const outcome = await failOver(address, () => Promise.reject(error));
  if (outcome instanceof HeraldClientError) assert.equal(outcome.mayHaveRun, true);
  return outcome === atSuccessor;
}

/** Imports a second instance of a module, as if the package were installed twice. */
const copyOf = <Module>(file: string) =>
  import(new URL(`${file}?copy`, import.meta.url).href) as Promise<Module>;

test("P5.3: work is retried after a connect error only if the error contains the leader's address", async () => {
  const both = ' (attempted addresses: 127.0.0.1:80, 127.0.0.2:80, timeout: 10ms)';
  const cases: [leader: string, error: Error, isProof: boolean][] = [
    ['10.0.0.7:80', refusedAt('10.0.0.7', 80), true],
    ['10.0.0.7:80', refusedAt('10.0.0.7', 5432), false],
    ['10.0.0.7:80', refusedAt('10.0.0.70', 80), false],
    ['10.0.0.7:80', new Error('wrapped', { cause: refusedAt('10.0.0.7', 80) }), true],
    ['10.0.0.7:80', new Error('wrapped', { cause: refusedAt('10.0.0.8', 80) }), false],
    ['10.0.0.7:80', errorWith('no address', { code: 'ECONNREFUSED', syscall: 'connect' }), false],
    ['[fd00:0:0::7]:80', refusedAt('fd00::7', 80), true],
    ['[fd00::7]:80', refusedAt('fd00::8', 80), false],
    ['http://10.0.0.7:8080/api', refusedAt('10.0.0.7', 8080), true],
    ['http://10.0.0.7:8080/api', refusedAt('10.0.0.7', 80), false],
    ['https://10.0.0.7', refusedAt('10.0.0.7', 443), true],
    ['https://10.0.0.7', refusedAt('10.0.0.7', 80), false],
    ['http://[fd00::7]', refusedAt('fd00::7', 80), true],
    ['http://leader.test', unknownHost('leader.test'), true],
    ['dns:///10.0.0.7:50051', refusedAt('10.0.0.7', 50051), true],
    ['10.0.0.7:8080/api', refusedAt('10.0.0.7', 8080), true],
    ['10.0.0.7', refusedAt('10.0.0.7', 443), true],
    ['10.0.0.7', refusedAt('10.0.0.7', 5432), false],
    ['localhost:80', refusedAt('127.0.0.1', 80), true],
    ['localhost:80', refusedAt('127.0.0.2', 80), false],
    ['leader.test:80', unknownHost('leader.test'), true],
    ['leader.test:80', unknownHost('database.test'), false],
    ['leader.test:80', connectTimeout(' (attempted address: leader.test:80, timeout: 10ms)'), true],
    ['leader.test:80', connectTimeout(' (attempted address: other.test:80, timeout: 10ms)'), false],
    ['leader.test:80', connectTimeout(''), false],
    ['localhost:80', connectTimeout(both.replace(' 127.0.0.2:80,', '')), true],
    ['localhost:80', connectTimeout(both), false],
  ];
  const outcomes = await Promise.all(cases.map(([leader, error]) => isRepeated(leader, error)));
  assert.deepEqual(
    outcomes,
    cases.map(([, , isProof]) => isProof),
  );
});

test("P5.3: work is retried after an AggregateError only if every failed address is the leader's", async () => {
  const port = await closedPort();
  const lookup: LookupFunction = (_host, _options, found) => {
    found(null, [
      { address: '127.0.0.1', family: 4 },
      { address: '::1', family: 6 },
    ]);
  };
  const socket = connect({ host: 'several.test', port, lookup, autoSelectFamily: true });
  const [error] = (await once(socket, 'error')) as [AggregateError];
  const leader = `127.0.0.1:${String(port)}`;
  assert.equal(await isRepeated(leader, error), false);
  error.errors.pop();
  assert.equal(await isRepeated(leader, error), true);
});

test('P5.3: non-idempotent work is retried after a 421 only if the leader itself sent it', async () => {
  using server = await startServer((_request, response) => response.writeHead(421).end());
  const work = async (): Promise<void> => {
    NotLeaderError.throwIfRefused(await fetch(`http://${server.address}/`));
  };
  assert.equal(await failOver(server.address, work), atSuccessor);
  assert.equal(HeraldClientError.from(await failOver('127.0.0.1:80', work)).mayHaveRun, true);
  assert.equal(await failOver('127.0.0.1:80', work, true), atSuccessor);
});

test('P5.3: the error of a nested call is rethrown with mayHaveRun set, whatever its cause', async () => {
  const copy = await copyOf<{ HeraldClientError: typeof HeraldClientError }>('../errors.ts');
  for (const kind of [HeraldClientError, copy.HeraldClientError]) {
    for (const cause of [new NotLeaderError(), refusedAt('10.0.0.7', 80)]) {
      const inner = new kind('NOT_LEADER', 'of another election', { cause });
      assert.equal(await isRepeated('10.0.0.7:80', new Error('wrapped', { cause: inner })), false);
      assert.equal(await failOver('10.0.0.7:80', () => Promise.reject(inner)), inner);
      assert.equal(inner.mayHaveRun, true);
    }
  }
});

test('P5.3: a frozen error of a nested call is wrapped in a new error with mayHaveRun set', async () => {
  const nested = () => new HeraldClientError('NO_LEADER', 'of another election');
  const frozen = Object.freeze(nested());
  for (const inner of [
    frozen,
    Object.defineProperty(nested(), 'mayHaveRun', { writable: false }),
  ]) {
    const outer = await failOver('10.0.0.7:80', () => Promise.reject(inner));
    assert.ok(outer instanceof HeraldClientError);
    assert.deepEqual([outer.code, outer.mayHaveRun, outer.cause], ['NO_LEADER', true, inner]);
  }
});

test('errors of another realm, and of another copy of Herald or grpc-js, are recognised', async () => {
  const foreign = runInNewContext('Error') as ErrorConstructor;
  const cause = refusedAt('10.0.0.7', 80, foreign);
  assert.ok(await isRepeated('10.0.0.7:80', errorWith('fetch failed', { cause }, foreign)));

  const copy = await copyOf<{ NotLeaderError: typeof NotLeaderError }>('../call/work-failure.ts');
  assert.notEqual(copy.NotLeaderError, NotLeaderError);
  assert.ok(await isRepeated('10.0.0.7:80', new copy.NotLeaderError()));
  assert.ok(!(await isRepeated('10.0.0.7:80', errorWith('of Raft', { name: 'NotLeaderError' }))));

  const metadata = { get: () => [], getMap: () => ({}) };
  const unavailable = errorWith('unavailable', { code: 14, metadata }, foreign);
  assert.equal(readGrpcFailure(unavailable, '10.0.0.7:80')?.kind, 'lost');
});

test("a library's CanceledError causes a retry only if the work's signal has aborted", async () => {
  const canceled = errorWith('canceled', { name: 'CanceledError' });
  assert.equal(await failOver('10.0.0.7:80', () => Promise.reject(canceled), true), canceled);
  const outcome = await failOver(
    '10.0.0.7:80',
    async (_leader, { signal }, replace) => {
      const aborted = once(signal, 'abort');
      replace();
      await aborted;
      throw canceled;
    },
    true,
  );
  assert.equal(outcome, atSuccessor);
});

test('idempotent work that is reading a response stream is retried at the successor', async () => {
  using leader = await startServer((_request, response) => response.write('first'));
  const outcome = await failOver(
    leader.address,
    async ({ address }, { signal }, replace) => {
      const { body } = await fetch(`http://${address}/`, { signal });
      await body?.pipeTo(new WritableStream({ write: replace }));
    },
    true,
  );
  assert.equal(outcome, atSuccessor);
});
