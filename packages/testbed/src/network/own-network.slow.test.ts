/** Checks the properties of the test network that Herald's tests rely on. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { startProgram, type Program } from '../program/program.ts';
import { ip, type Machine } from './machine.ts';
import { ownNetwork } from './own-network.ts';
import { portOf } from './listen.ts';

const network = ownNetwork();

/** The server greets each caller with the address that it sees for that caller. */
const callers: Socket[] = [];
const server = createServer((socket) => {
  callers.push(socket.unref().on('error', () => undefined));
  socket.write(`hello ${socket.remoteAddress?.replace('::ffff:', '')}\n`);
}).listen(0, '::');
await once(server.unref(), 'listening');
const port = portOf(server);

/** Sends a word to every caller so far, in order. */
function tellAll(word: string): void {
  for (const socket of callers) socket.write(`${word}\n`);
}

/** A client that prints what it receives, and how its connection ends. */
const callScript = `
  const socket = require('node:net').connect(process.argv[2], process.argv[1]).on('data', (data) => process.stdout.write(data));
  socket.on('error', ({ code }) => console.log(code)).on('close', () => console.log('closed'));`;

function call(on: Machine, address: string, to = port): Program {
  const words = [process.execPath, '--eval', callScript, address, String(to)];
  return startProgram(words, { on, name: `the caller on ${on.name}` });
}

/** Resolves a name on that machine. */
async function lookup(on: Machine, name: string): Promise<string> {
  const script = `require('node:dns').lookup(process.argv[1], { all: true }, (error, all) =>
    console.log(error?.code ?? all.map(({ address }) => address).join(' ')));`;
  return (await on.run(process.execPath, '--eval', script, name)).trim();
}

test('the network has no route to the outside', async () => {
  const machine = await network.machine('closed');
  assert.equal(await machine.run('ip', 'route', 'show', 'default'), '');
  assert.equal(await machine.run('ip', 'route', 'get', network.address).then(Boolean), true);
});

test('a name can resolve to several machines, later to others, and to none', async () => {
  const [one, other] = [await network.machine('one'), await network.machine('other')];
  assert.equal(await lookup(one, 'other'), other.address);
  network.name('all.test', one.address, other.address);
  assert.equal(await lookup(one, 'all.test'), `${one.address} ${other.address}`);
  network.name('all.test', other.address);
  assert.equal(await lookup(other, 'all.test'), other.address);
  network.name('all.test');
  assert.equal(await lookup(other, 'all.test'), 'EAI_AGAIN');
});

test('a machine that is cut off is not notified, and its connections continue afterwards', async () => {
  const [near, far] = [await network.machine('near'), await network.machine('far')];
  await using farCaller = call(far, network.address);
  await farCaller.logged(`hello ${far.address}`);
  await using nearCaller = call(near, network.address);
  await nearCaller.logged(`hello ${near.address}`);
  await network.cutOff(far);
  tellAll('news');
  await nearCaller.logged('news');
  assert.equal(farCaller.stdout, `hello ${far.address}`);
  await network.cutOff();
  await farCaller.logged('news');
});

test('a machine gets another address', async () => {
  const machine = await network.machine('moving');
  await machine.move('10.77.0.99');
  await using caller = call(machine, network.address);
  await caller.logged('hello 10.77.0.99');
});

test('a machine can have IPv6 only', async () => {
  const machine = await network.machine('six', 6);
  await using caller = call(machine, network.address6);
  await caller.logged(`hello ${machine.address}`);
  for (const address of ['127.0.0.1', network.address]) {
    await using lost = call(machine, address);
    await lost.logged('ENETUNREACH');
  }
});

test('a balancer forgets existing connections without notifying either end', async () => {
  const machine = await network.machine('caller');
  const balancer = await network.balancer('balancer', 80, [`${network.address}:${port}`]);
  const hello = `hello ${balancer.machine.address}`;
  await using old = call(machine, balancer.machine.address, 80);
  await old.logged(hello);
  await balancer.forgetFlows();
  await using fresh = call(machine, balancer.machine.address, 80);
  await fresh.logged(hello);
  tellAll('news');
  await fresh.logged('news');
  assert.equal(old.stdout, hello);
});

test('a new machine does not interrupt the connections of others to the test', async () => {
  const bridgeAddress = async (): Promise<string | undefined> =>
    /link\/ether (\S+)/.exec(await ip('link', 'show', 'testbed'))?.[1];
  const before = await bridgeAddress();
  const { port: lowest } = await network.machine('lowest');
  await ip('link', 'set', lowest, 'address', '02:00:00:00:00:00');
  assert.ok(before);
  assert.equal(await bridgeAddress(), before);
});
