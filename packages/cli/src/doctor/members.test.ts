/** How `herald doctor` finds a member, and what it reports of one that does not answer. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttp2Server } from 'node:http2';
import { createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { test } from 'node:test';
import { joinAddress, parseAddress } from '@herald/core';
import { listenOnLoopback } from '@herald/testbed';
import { findStalledStage } from '../ask/stalled-stage.ts';
import { cluster, run } from '../test-support/memory-cluster.ts';

/** The first outward address, because those of Docker's bridges come and go. It is dialled only in memory. */
const { address: host = '127.0.0.1' } =
  Object.values(networkInterfaces())
    .flat()
    .find((each) => each?.family === 'IPv4' && !each.internal) ?? {};
const own = joinAddress({ host, port: 7400 });
const openPorts = (asked: readonly string[] = []): Promise<string[]> =>
  Promise.resolve(asked.filter((each) => each === own));

test("without --join, a member is found at its machine's own address", async () => {
  const c = cluster();
  for (const usual of ['127.0.0.1:7410', '127.0.0.1:7400'].filter((each) => each !== own))
    c.network.at(usual).behaviour = 'refuses';
  const { stdout } = await run({ ...c, probes: { openPorts } }, ['doctor']);
  assert.ok(stdout.includes(`ok     member ${own}: `), stdout);
});

test('a member that listens but fails is reported with its stage, and is not to be started', async () => {
  const c = cluster();
  const probes = { openPorts, findStalledStage: () => Promise.resolve('answer' as const) };
  for (const [cause, expected] of [
    ['Name resolution failed', /name was not resolved\n.*DNS/],
    ['connect EHOSTUNREACH', /no connection was made\n.*routes/],
    ['certificate has expired', /handshake failed\n.*renew/],
    ['refused by an unknown rule', /no valid answer came\n.*--timeout/],
  ] as const) {
    const operator = { ...c.operator, members: () => Promise.reject(new Error(cause)) };
    const { stdout } = await run({ ...c, operator, probes }, ['doctor']);
    assert.match(stdout, expected);
    assert.doesNotMatch(stdout, /start one/);
  }
});

test('a silent member is probed while its request is still open', async () => {
  const c = cluster();
  let request: AbortSignal | undefined;
  const members = async (_: string, { signal }: { signal: AbortSignal }): Promise<never> => {
    request = signal;
    await once(signal, 'abort');
    throw new Error('silence');
  };
  const findStalledStage = () =>
    Promise.resolve(request?.aborted === false ? ('handshake' as const) : ('answer' as const));
  const silent = {
    ...c,
    operator: { ...c.operator, members },
    probes: { openPorts, findStalledStage },
  };
  const { stdout } = await run(silent, ['doctor', '--join', own, '--timeout', '400ms']);
  assert.match(stdout, /did not answer within .*handshake failed/);
});

test('a closed port, a silent process and a server that greets stall at different stages', async (t) => {
  const late = new AbortController();
  const silent = createServer((socket) =>
    socket.on('error', () => undefined).on('data', () => late.abort()),
  );
  const greeting = createHttp2Server();
  t.after(() => [silent, greeting].map((each) => each.close()));
  const stageAt = (port: number, signal = t.signal): Promise<string> =>
    findStalledStage(parseAddress(`127.0.0.1:${port}`), undefined, signal);
  assert.equal(await stageAt(1), 'connection');
  assert.equal(await stageAt(await listenOnLoopback(silent), late.signal), 'handshake');
  assert.equal(await stageAt(await listenOnLoopback(greeting)), 'answer');
});

test('the limit of connections is named for a member that drops a connection, but not for a closed port', async () => {
  for (const [reason, isNamed] of [
    ['Last error: Error: Socket closed', true],
    ['connect ECONNREFUSED 10.0.0.1:1', false],
  ] as const) {
    const c = cluster();
    const operator = { ...c.operator, members: () => Promise.reject(new Error(reason)) };
    const { stdout } = await run({ ...c, operator }, ['doctor', '--join', '127.0.0.1:1', '--json']);
    assert.equal(stdout.includes('clients that are never closed'), isNamed, stdout);
  }
});
