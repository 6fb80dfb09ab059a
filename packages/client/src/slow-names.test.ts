/** Tests of connections to nodes and leaders while DNS is slow. Sockets are real, and DNS lookups are mocked. */
import assert from 'node:assert/strict';
import dns from 'node:dns';
import { once } from 'node:events';
import { createServer, isIP, type AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { parseAddress, splitAddress } from '@herald/core';
import { eventually } from '@herald/testbed';
import {
  lookUpHost,
  lookUpWithoutTimeout,
  rememberAddresses,
  slowLookUpMs,
} from '@herald/wire/look-up-host';
import { areAllAt, peerOf } from './call/peers.ts';
import { leaderChannel } from './grpc-native/leader-channel.ts';
import { createClient, createGrpcTransport, createOperator } from './index.ts';
import { claim } from './test-support/fixture.ts';
import { answerOf, startNode } from './test-support/test-node.ts';
import {
  deadlineIn,
  draw,
  newStub,
  startTicketServer,
  startWorld,
} from './test-support/tickets.ts';

/** Holds all look-ups until the test answers them. `fetch` and plain sockets never get an answer. */
function holdLookUps(t: TestContext) {
  const held: { host: string; end: (answer: readonly string[] | Error) => void }[] = [];
  const lookup = (host: string) =>
    new Promise((resolve, reject) => {
      const end = (answer: readonly string[] | Error): void => {
        if (answer instanceof Error) reject(answer);
        else resolve(answer.map((address) => ({ address, family: isIP(address) })));
      };
      held.push({ host, end });
    });
  const usual = dns.lookup;
  t.mock.method(dns.promises, 'lookup', lookup);
  t.mock.method(dns, 'lookup', (...args: Parameters<typeof usual>) => {
    if (isIP(args[0]) !== 0) usual(...args);
  });
  // The timer keeps the process alive, as a real pending DNS lookup would.
  const alive = setInterval(() => undefined, 1_000);
  t.after(() => clearInterval(alive));
  const answer = async (host: string, found: readonly string[] | Error): Promise<void> => {
    const index = await eventually(`a look-up of ${host}`, () => {
      const at = held.findIndex((each) => each.host === host);
      return at >= 0 && { at };
    });
    held.splice(index.at, 1)[0]?.end(found);
  };
  return { held, answer };
}

const failure = (code: string): Error => Object.assign(new Error(code), { code });
const portOf = (address: string): number => splitAddress(parseAddress(address)).port;
const { election } = claim(7);

async function askAt(address: string): Promise<string> {
  await using transport = createGrpcTransport({ insecure: true });
  const call = { signal: new AbortController().signal };
  return (await transport.members(parseAddress(address), call)).cluster;
}

test('channels share one DNS lookup, and use its cached result while DNS is slow', async (t) => {
  const { answer, held } = holdLookUps(t);
  await using node = await startNode();
  const address = `shared.test:${portOf(node.address)}`;
  const asked = Promise.all([askAt(address), askAt(address)]);
  await answer('shared.test', ['127.0.0.1']);
  await asked;
  assert.equal(held.length, 0);
  assert.equal(await askAt(address), 'test');
  assert.equal(await askAt(address), 'test');
  assert.ok([1, 2].includes(held.length), 'one look-up, and one more query if a thread is free');
});

test("a DNS lookup returns a host's new address even while another host's lookup is pending", async (t) => {
  const { answer } = holdLookUps(t);
  void lookUpHost('other.test');
  rememberAddresses('moved.test', ['127.0.0.1']);
  const found = lookUpHost('moved.test');
  await answer('moved.test', ['::1']);
  assert.deepEqual(await found, ['::1']);
});

test('ENOTFOUND clears the cached DNS result, but EAI_AGAIN does not', async (t) => {
  const { answer } = holdLookUps(t);
  rememberAddresses('gone.test', ['127.0.0.1']);
  void answer('gone.test', failure('EAI_AGAIN'));
  assert.deepEqual(await lookUpWithoutTimeout('gone.test'), ['127.0.0.1']);
  for (const code of ['ENOTFOUND', 'EAI_AGAIN']) {
    void answer('gone.test', failure(code));
    await assert.rejects(lookUpHost('gone.test'), { code });
  }
});

test('a channel recovers from ENOTFOUND, and skips an unreachable IP address', async (t) => {
  const { answer } = holdLookUps(t);
  await using node = await startNode();
  await using transport = createGrpcTransport({ insecure: true });
  const address = parseAddress(`brief.test:${portOf(node.address)}`);
  const ask = () => transport.members(address, { signal: new AbortController().signal });
  void answer('brief.test', failure('ENOTFOUND'));
  await assert.rejects(ask(), /host brief.test is unknown/);
  void answer('brief.test', ['::1', '127.0.0.1']);
  await eventually('an answer', (note) => ask().catch(note));
});

test('a channel reconnects when a slow DNS lookup returns a different address than the cached one', async (t) => {
  const { answer } = holdLookUps(t);
  await using before = await startNode({ answer: () => answerOf(claim(7)) });
  const port = portOf(before.address);
  await using after = await startNode(
    { answer: () => answerOf(claim(8)) },
    parseAddress(`[::1]:${port}`),
  );
  await using transport = createGrpcTransport({ insecure: true });
  rememberAddresses('late.test', ['127.0.0.1']);
  const epoch = async () => {
    const [address, { signal }] = [parseAddress(`late.test:${port}`), new AbortController()];
    const found = await transport.lookup(address, { election, minVersion: undefined }, { signal });
    return found.carried?.sealed.record.version.epoch;
  };
  assert.equal(await epoch(), 7n);
  assert.equal(portOf(after.address), port);
  await answer('late.test', ['::1']);
  await eventually('the new address', async () => (await epoch()) === 8n);
});

test("an operator's request waits for DNS and never uses a cached IP address", async (t) => {
  const { answer } = holdLookUps(t);
  let dials = 0;
  const former = createServer((socket) => void (dials++, socket.destroy())).listen(0, '127.0.0.1');
  t.after(() => former.close());
  await once(former, 'listening');
  rememberAddresses('elector.test', ['127.0.0.1']);
  const elector = `elector.test:${(former.address() as AddressInfo).port}`;
  await using operator = createOperator({ elector, insecure: true });
  await assert.rejects(operator.status({ timeoutMs: slowLookUpMs }), { code: 'DEADLINE_EXCEEDED' });
  assert.equal(dials, 0);
  await answer('elector.test', failure('ENOTFOUND'));
});

test('a stub resolves the leader with dns.lookup and never uses a cached IP address', async (t) => {
  const usual = dns.lookup;
  t.mock.method(dns, 'lookup', (...[host, ...rest]: Parameters<typeof usual>) => {
    usual(host === 'leader.test' ? '127.0.0.1' : host, ...rest);
  });
  t.mock.method(dns.promises, 'lookup', () => new Promise(() => undefined));
  await using world = startWorld();
  await using server = await startTicketServer('a');
  rememberAddresses('leader.test', ['::1']);
  world.elect(1, `leader.test:${portOf(server.address)}`);
  const { options, target } = leaderChannel(world.client);
  const stub = newStub(target, options);
  t.after(() => stub.close());
  assert.equal((await draw(stub)).by, 'a');
});

test("areAllAt matches the leader's cached IP address without waiting for DNS", async (t) => {
  const { answer } = holdLookUps(t);
  rememberAddresses('peer.test', ['127.0.0.1']);
  assert.ok(await areAllAt([peerOf('127.0.0.1', 80)], 'peer.test:80'));
  const isNewer = areAllAt([peerOf('::1', 80)], 'peer.test:80');
  await lookUpHost('peer.test');
  await answer('peer.test', ['::1']);
  assert.ok(await isNewer);
});

test('timeout errors mention the pending DNS lookup', async (t) => {
  holdLookUps(t);
  // Retries, because on a busy machine the first call can time out before its DNS lookup counts as slow.
  const names = (host: string, call: () => Promise<unknown>) =>
    eventually(`an error that names ${host}`, async () => {
      const error = await call().then(String, String);
      return error.includes(`the name server has not answered for ${host} in`);
    });
  await using client = createClient({ insecure: true, seeds: ['seed.test:1'], election });
  await using operator = createOperator({ insecure: true, elector: 'elector.test:1' });
  const record = claim(7, { validityMs: 60_000, electorAddress: undefined });
  const leader = { ...record.leader, address: 'service.test:8080' };
  await using node = await startNode({ answer: () => answerOf({ ...record, leader }) });
  await using caller = createClient({ insecure: true, seeds: [node.address], election });
  await caller.getLeader();
  // `fetch` does its own DNS lookup, so it times out despite this cached address.
  rememberAddresses('service.test', ['127.0.0.1']);
  await using world = startWorld();
  world.elect(1, 'stub.test:1');
  const { options, target } = leaderChannel(world.client);
  const stub = newStub(target, options);
  t.after(() => stub.close());
  await Promise.all([
    names('stub.test', () => draw(stub, { deadline: deadlineIn(2_000) })),
    names('seed.test', () => client.getLeader({ timeoutMs: 2_000 })),
    names('elector.test', () => operator.status({ timeoutMs: 2_000 })),
    names('service.test', () => caller.fetch('/', { timeoutMs: 3_000 })),
  ]);
});
