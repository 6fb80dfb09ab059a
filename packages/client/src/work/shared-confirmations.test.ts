import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress } from '@herald/core';
import type { ConfirmResponse } from '@herald/wire';
import { ClientCounters } from '../discovery/parts.ts';
import { createGrpcTransport } from '../grpc/grpc-transport.ts';
import { election, version } from '../test-support/fixture.ts';
import { SharedConfirmations } from './shared-confirmations.ts';

/** The turns of the gRPC transport, with an elector that answers at once. */
function setUp() {
  const sent: { readonly what: string; readonly signal: AbortSignal }[] = [];
  const transport = createGrpcTransport({ insecure: true });
  transport.confirm = (endpoint, request, { signal }) => {
    sent.push({ what: `${endpoint} ${String(request.version?.epoch)}`, signal });
    return Promise.resolve({} as ConfirmResponse);
  };
  const shared = new SharedConfirmations({ counters: new ClientCounters(), transport });
  const ask = (endpoint = 'a:1', epoch = 7, { signal } = new AbortController()) =>
    shared.ask(parseAddress(endpoint), { election, version: version(epoch) }, signal);
  return { ask, sent, [Symbol.asyncDispose]: () => transport[Symbol.asyncDispose]() };
}

test('P5.13: over gRPC, calls from separate callbacks of one turn share a confirmation', async () => {
  await using f = setUp();
  const later = () => new Promise((resolve) => setImmediate(() => resolve(f.ask())));
  await Promise.all([later(), later(), later()]);
  assert.equal(f.sent.length, 1);
});

test('a confirmation is sent under fake timers', { timeout: 60_000 }, async (t) => {
  await using f = setUp();
  t.mock.timers.enable({ apis: ['setImmediate', 'setTimeout'] });
  await f.ask();
  t.mock.timers.reset();
  assert.equal(f.sent.length, 1);
});

test('calls that name another elector or another leader do not share', async () => {
  await using f = setUp();
  await Promise.all([f.ask('a:1', 7), f.ask('b:1', 7), f.ask('b:1', 9)]);
  assert.deepEqual(
    f.sent.map(({ what }) => what),
    ['a:1 7', 'b:1 7', 'b:1 9'],
  );
});

test('a confirmation whose calls have all left is not sent, and does not fail the next call', async () => {
  await using f = setUp();
  const aborting = new AbortController();
  const left = assert.rejects(f.ask('a:1', 7, aborting));
  aborting.abort();
  await Promise.all([left, f.ask()]);
  assert.deepEqual(
    f.sent.map(({ signal }) => signal.aborted),
    [false],
  );
});

test('P5.13: over gRPC, a call gets the shared answer only after the earlier callers have run', async () => {
  await using f = setUp();
  const steps: string[] = [];
  const call = async (name: string): Promise<void> => {
    await f.ask();
    steps.push(`${name} judges`);
    for (let promises = 0; promises < 20; promises++) await Promise.resolve();
    steps.push(`${name} runs`);
  };
  await Promise.all([call('a'), call('b')]);
  assert.deepEqual([steps, f.sent.length], [['a judges', 'a runs', 'b judges', 'b runs'], 1]);
});
