/** The causes that a call reports if no seed answers. The errors are those of grpc-js. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { status } from '@grpc/grpc-js';
import type { HeraldClientError } from '../errors.ts';
import { fromServiceError } from '../grpc/grpc-errors.ts';
import { MemoryNetwork, VirtualClock } from '../memory/index.ts';
import { claim, failureOf, fixture } from '../test-support/fixture.ts';
import { hasTls, type Transport } from '../transport.ts';

const dial = (reason: string) => ({
  code: status.UNAVAILABLE,
  details: `No connection established. Last error: ${reason}`,
});

const failures = {
  refused: dial('Error: connect ECONNREFUSED 10.0.0.1:1'),
  unrouted: dial('Error: connect EHOSTUNREACH 10.0.0.2:1'),
  ended: dial('read ECONNRESET'),
  cut: dial(
    'Error: Client network socket disconnected before secure TLS connection was established',
  ),
  foreign: dial('Error: unable to verify the first certificate'),
  denied: { code: status.PERMISSION_DENIED, details: 'not for clients' },
};
type Failure = keyof typeof failures;

/** Each seed fails as its name says, unless `failureAt` decides otherwise. */
async function reportsOf(
  names: readonly Failure[],
  { failureAt = (name: Failure): Failure => name, isTls = false } = {},
) {
  const fail = (endpoint: string): never => {
    const failure = failures[failureAt(endpoint.slice(0, -':1'.length) as Failure)];
    throw fromServiceError(Object.assign(new Error(failure.details), failure));
  };
  const transport: Transport = {
    ...new MemoryNetwork(new VirtualClock()).transport(),
    ...{ [hasTls]: isTls, lookup: fail, members: fail, watch: fail },
  };
  const reports = [];
  // The client shuffles its seeds, so several runs are needed to see each order.
  for (let seed = 1; seed <= 6; seed++) {
    await using f = fixture({ seed, seeds: names.map((name) => `${name}:1`), transport });
    const calls = [f.client.getLeader({ timeoutMs: 3_000 }), f.client.listMembers()].map(failureOf);
    const troubles: HeraldClientError[] = [];
    f.client.watchLeader({ onTrouble: (error) => troubles.push(error) });
    await f.clock.advance(3_001);
    for (const { attempts, code, message } of [...(await Promise.all(calls)), ...troubles]) {
      // A watch reports its last search, which may have asked only a seed that rejects.
      if (code === 'REJECTED' && troubles[0]?.message === message) continue;
      assert.equal(code, 'UNREACHABLE');
      reports.push({ attempts, message });
    }
  }
  return reports;
}

for (const [names, cause] of [
  [['refused', 'ended'], /speaks TLS while we do not.*; check the keys/],
  [['refused', 'cut'], /ended during the TLS handshake.*; check the seeds/],
  [['refused', 'cut', 'foreign'], /not signed by an authority.*; check the keys/],
  [['refused', 'denied'], /not for clients/],
] as const) {
  test(`the error has the most telling cause of seeds that are ${names.join(', ')}, in any order`, async () => {
    const reports = await reportsOf(names);
    for (const { message } of reports) assert.match(message, cause);
    assert.ok(reports.some(({ message }) => message.includes('failed differently')));
  });
}

test('the last failure stays in the error, since the more telling one may be that of a stale address', async () => {
  const reports = await reportsOf(['refused', 'foreign']);
  const hidden = reports.filter(({ attempts }) => attempts.at(-1)?.endpoint === 'refused:1');
  assert.ok(hidden.length > 0);
  for (const { message } of hidden)
    assert.match(
      message,
      /\): connection refused; check the seeds\. foreign:1 failed differently: /,
    );
});

test('seeds that are only down add nothing to the error', async () => {
  for (const { message } of await reportsOf(['refused', 'unrouted']))
    assert.match(message, /\): (connection refused|no way to that host); check the seeds$/);
});

test('a cause that a seed no longer shows is not reported', async () => {
  let count = 0;
  const restarting = (name: Failure): Failure => (count++ === 0 ? 'foreign' : name);
  const [report] = await reportsOf(['refused'], { failureAt: restarting });
  assert.match(report!.attempts[0]?.detail ?? '', /not signed/);
  assert.match(report!.message, /\): connection refused; check the seeds$/);
});

test('a cause from before the last answer is not reported', async () => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork(clock);
  network.at('a:1').behaviour = 'rejects';
  network.at('b:1').behaviour = 'refuses';
  await using f = fixture({ clock, seeds: ['a:1', 'b:1'], transport: network.transport() });
  f.client.watchLeader({ onTrouble: () => undefined });
  await clock.advance(3_000);
  network.at('a:1').behaviour = 'hangs';
  network.at('b:1').behaviour = 'answers';
  network.at('b:1').hold(claim(7, { validityMs: 60_000 }));
  await clock.advance(10_000);
  network.at('b:1').behaviour = 'refuses';
  const error = failureOf(f.client.listMembers({ timeoutMs: 100 }));
  await clock.advance(101);
  assert.doesNotMatch((await error).message, /failed differently/);
  assert.equal((await error).code, 'UNREACHABLE');
});

for (const [names, isTls, isPossible] of [
  [['cut'], true, true],
  [['cut', 'foreign', 'refused'], true, true],
  [['ended'], false, true],
  // The member has completed the handshake, and then refused the certificate.
  [['ended'], true, false],
  [['foreign', 'refused'], true, false],
] as const) {
  test(`a client ${isTls ? 'with' : 'without'} TLS is ${isPossible ? 'told' : 'not told'} of the limit of connections if its seeds are ${names.join(', ')}`, async () => {
    const advice = /; check the .*\. A member also .*-per-address-max.* never closed$/;
    for (const { message } of await reportsOf(names, { isTls }))
      assert.equal(advice.test(message), isPossible, message);
  });
}

test('verify names the limit of connections if the elector drops the connection', async () => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork(clock);
  network.at('a:1').hold(claim(7));
  const confirm = () => Promise.reject(new Error(failures.cut.details));
  await using f = fixture({
    clock,
    seeds: ['a:1'],
    transport: { ...network.transport(), confirm },
  });
  const error = failureOf(f.client.getLeader({ verify: true, timeoutMs: 500 }));
  await clock.advance(501);
  assert.match((await error).message, /could not be asked whether it leads .* never closed$/);
});
