import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { format, inspect } from 'node:util';
import { parseElectionName } from '@herald/core';
import { silentLogger } from '@herald/program/embedding';
import { publicFactsOf } from '../errors.ts';
import { ManualClock } from '../memory/manual-clock.ts';
import { CommandFailed } from './command-outcome.ts';
import type { DueRun } from './job-plan.ts';
import { jobLogger, withReports } from './run-failures.ts';

class SetClock extends ManualClock {
  ms = 0;
  override nowMs(): number {
    return this.ms;
  }
}

/** What a run without a logger writes to standard error. */
async function saidBy(
  { mock }: TestContext,
  work: (clock: SetClock, leadership: AbortController) => unknown,
): Promise<string> {
  const said = mock.method(console, 'error', () => undefined);
  const [clock, leadership] = [new SetClock(1), new AbortController()];
  const { signal } = leadership;
  const run = { due: new Date(0), attempt: 1, signal, isLeader: () => !signal.aborted } as DueRun;
  const logger = jobLogger(silentLogger, parseElectionName('nightly'));
  const reported = withReports(() => work(clock, leadership), { clock, logger, retry: true });
  await reported(run).catch(() => undefined);
  said.mock.restore();
  return said.mock.calls.map((call) => format(...(call.arguments as unknown[]))).join('\n');
}

test("without a logger, a job's error goes to standard error with its stack", async (context) => {
  const said = await saidBy(context, function closeAccounts() {
    throw new TypeError('no account');
  });
  assert.match(
    said,
    /^herald: job nightly due 1970-\S+ run threw an error: TypeError: no account\n +at closeAccounts/,
  );
});

test("an exit code, or the abort of the run's own signal, is not reported as an error", async (context) => {
  assert.equal(await saidBy(context, () => Promise.reject(new CommandFailed('exit code 3'))), '');
  const said = await saidBy(context, (_, leadership) => {
    leadership.abort(new Error('over'));
    leadership.signal.throwIfAborted();
  });
  assert.equal(said, '');
});

test('a run that blocks the event loop is reported once, if that costs the lease', async (context) => {
  assert.equal(await saidBy(context, (clock) => (clock.ms += 1_500)), '');
  const said = await saidBy(context, (clock, leadership) => {
    clock.ms += 5_000;
    leadership.abort();
  });
  assert.match(said, /^.*event loop was blocked.* for 5\.0 s.*retry runs it up to three times.*$/);
});

/** What a program's own logger gets of a thrown value. */
async function loggedOf(thrown: unknown): Promise<unknown> {
  let logged: unknown;
  const logger = { error: ({ err }: { err: unknown }) => (logged = err) } as never;
  const run = { signal: new AbortController().signal } as DueRun;
  const work = (): never => {
    throw thrown;
  };
  await withReports(work, { clock: new SetClock(1), logger, retry: false })(run).catch(
    () => undefined,
  );
  return logged;
}

test('K7: a logger gets a small error without credentials as it is', async () => {
  class LedgerError extends Error {
    readonly seen = new Map([['at', new Date()]]);
    readonly self = this;
    readonly stderr = Buffer.alloc(300);
    get details(): never {
      return assert.fail('a getter may have effects');
    }
  }
  const errno = { enumerable: true, get: () => 21 };
  const withGetter = Object.defineProperty(new Error('3 more attempts'), 'errno', errno);
  let error = new Error('the root', { cause: new Response('', { status: 500 }) });
  for (let count = 0; count < 6; count++) error = new LedgerError('no', { cause: error });
  for (const thrown of [error, withGetter, 'a text', undefined])
    assert.equal(await loggedOf(thrown), thrown);
});

test('K12: of any other error, a logger gets a bounded, cleaned text with the class and the root cause', async () => {
  const text = 'x'.repeat(1_000_000);
  const secret = 'postgres://app:s3cret@db';
  const rows = Array<unknown>(40).fill(Array<string>(40).fill(text.slice(0, 1_000)));
  const nested = (depth: number): unknown => (depth === 0 ? secret : { in: nested(depth - 1) });
  const bodies = {
    text,
    bytes: Buffer.from(text),
    array: text.split(''),
    rows,
    secret,
    url: new URL(`${secret}?token=s3cret`),
    request: new Request('http://api/report?token=s3cret'),
    map: new Map([['db', secret]]),
    getter: Object.defineProperty({}, 'url', { enumerable: true, get: () => secret }),
    subclass: new (class Endpoint extends URL {})(secret),
    custom: { url: secret, [inspect.custom]: () => 'hidden' },
    hugeCustom: { text, [inspect.custom]: () => 'hidden' },
    hugeGetter: Object.defineProperty({}, 'text', { enumerable: true, get: () => text }),
    hugeError: new Error(text),
    deep: nested(12),
    veryDeep: nested(100),
    long: `${'x '.repeat(9_000)} ${secret}`,
  };
  for (const [name, data] of Object.entries(bodies)) {
    const cause = new Error('a wrapper', { cause: new SyntaxError('the root') });
    const logged = await loggedOf(
      Object.assign(new RangeError('no upload', { cause }), { status: 500, config: { data } }),
    );
    assert.ok(!(logged instanceof RangeError), `${name} is passed on unchanged`);
    const printed = inspect(logged, { depth: null, maxArrayLength: null, maxStringLength: null });
    assert.ok(printed.length < 10_000 && !printed.includes('s3cret'), `${name}: ${printed}`);
    assert.match(printed, /RangeError: no upload\n +at [^]*status: 500/, name);
    assert.match(printed, /SyntaxError: the root/, name);
  }
});

test("K12: a cause's message is cleaned, even if it was changed after its stack was taken", async () => {
  const cause = new Error('no');
  assert.ok(cause.stack !== undefined);
  cause.message = 'postgres://app:s3cret@db';
  const thrown = new AggregateError([new Error('a'), new Error('b', { cause })]);
  assert.notEqual(await loggedOf(thrown), thrown);
});

test('K7: only the first keys of a huge object are read, and nothing behind a huge cause', async () => {
  let reads = 0;
  const counted = {};
  Object.defineProperty(counted, Symbol.toStringTag, { get: () => `read ${++reads}` });
  const data = Object.fromEntries(Array.from({ length: 50_000 }, (_, at) => [`key${at}`, counted]));
  const logged = await loggedOf(Object.assign(new RangeError('no'), { data }));
  assert.match(inspect(logged), /^RangeError: no\n +at /);
  assert.ok(reads > 0 && reads < 20_000, `${reads} reads`);
  reads = 0;
  await loggedOf(Object.assign(new Error('no'), { message: {}, data }));
  assert.ok(reads < 20_000, `${reads} reads`);
  const wide = Object.fromEntries(Object.keys(data).map((name) => [name, 1]));
  assert.match(inspect(await loggedOf(new Error('no', { cause: wide }))), /key31: 1\W*$/);
  reads = 0;
  await loggedOf(
    Object.assign(new Error('no', { cause: new Error('x'.repeat(1e6)) }), { counted }),
  );
  assert.equal(reads, 0);
});

test('K12: only short identifiers and numbers of an error are public', () => {
  const error = (fields: object): Error => Object.assign(new Error('secret'), fields);
  for (const [thrown, facts] of [
    [
      error({ name: 'AxiosError', code: 'ERR_BAD_RESPONSE', response: { status: 500 } }),
      'AxiosError ERR_BAD_RESPONSE answered 500',
    ],
    [
      new TypeError('fetch failed', { cause: error({ code: 'ECONNREFUSED' }) }),
      'TypeError ECONNREFUSED',
    ],
    [error({ code: 2, signal: null }), 'code 2'],
    [error({ status: 3, signal: 'SIGTERM' }), 'SIGTERM exit code 3'],
    [error({ name: 'my secret', code: 'a'.repeat(41), status: 'secret' }), 'an error'],
    ['secret', 'an error'],
    [undefined, 'an error'],
  ] as const)
    assert.equal(publicFactsOf(thrown), facts);
});
