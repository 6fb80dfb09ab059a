/** Checks the properties of hosts that Herald's tests rely on. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { ownNetwork } from '../network/own-network.ts';
import { openHosts, type Host } from './hosts.ts';

const network = ownNetwork();
const hosts = await openHosts(network);
const one = await hosts.add('one', { address: '10.0.0.21' });
const other = await hosts.add('other', { address: '10.0.1.5', clockAheadSeconds: -120 });

const evaluate = (host: Host, code: string): Promise<string> => host.output(['node', '-p', code]);
const lookUp = async (host: Host, name: string): Promise<string | undefined> =>
  (await host.output(['getent', 'hosts', name])).split(' ')[0];

test("a host's name means loopback to itself, and its address to the others", async () => {
  assert.equal(await one.output(['hostname']), 'one');
  assert.equal(await lookUp(one, 'one'), '127.0.1.1');
  assert.equal(await lookUp(other, 'one'), '10.0.0.21');
  assert.equal(await lookUp(one, 'other'), '10.0.1.5');
});

test('hosts reach each other, the test reaches them, and no route leads outside', async () => {
  const serve = `http.createServer((_, to) => to.end('hello')).listen(8080, () => console.log('up'))`;
  await using server = one.start(['node', '-e', serve]);
  await server.logged('up');
  const ask = `fetch('http://one:8080').then((answer) => answer.text()).then(console.log)`;
  assert.equal(await other.output(['node', '-e', ask]), 'hello');
  assert.equal(await (await fetch('http://one:8080')).text(), 'hello');
  assert.equal(await one.machine.ip('route', 'show', 'default'), '');
});

test('the user has no privileges, only PATH and HOME, and can write only its home', async () => {
  assert.notEqual(await one.output(['id', '-u']), '0');
  assert.match(await one.output(['grep', 'CapEff', '/proc/self/status']), /\s0+$/);
  assert.equal(await evaluate(one, 'Object.keys(process.env).join()'), 'PATH,HOME');
  assert.match((await one.run(['touch', 'file'])).stderr, /Permission denied/);
  await one.output(['sh', '-c', 'touch "$NAME"'], { cwd: one.home, env: { NAME: 'file' } });
  assert.equal(await one.output(['ls', one.home]), 'file');
});

test('a file in /etc exists on one host, and belongs to the user', async () => {
  await writeFile('/run/secret', 'text', { mode: 0o600 });
  await one.receive('/run/secret', '/etc/herald/secret');
  assert.equal(await one.output(['cat', '/etc/herald/secret']), 'text');
  assert.match((await other.run(['cat', '/etc/herald/secret'])).stderr, /No such file/);
});

test('only the wall clock is shifted', async () => {
  // eslint-disable-next-line no-restricted-properties -- the wall clock is the subject here
  const read = (): number[] => [Date.now() - 120_000, Number(process.hrtime.bigint())];
  const before = read();
  const code = '[Date.now(), process.hrtime.bigint()].join()';
  const there = (await evaluate(other, code)).split(',').map(Number);
  const after = read();
  for (const [at, time] of there.entries()) assert.ok(before[at]! <= time && time <= after[at]!);
});
