/**
 * Herald's programs open the ports that SECURITY.md lists, and no others. A row of their contract covers the proxies.
 */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, test } from 'node:test';
import {
  foundCluster,
  eventually,
  ownNetwork,
  runHerald,
  startEtcd,
  startHerald,
  startProgram,
  temporaryFolder,
  type Program,
} from '@herald/testbed';
import { parse } from 'yaml';
import { listedPorts, openPorts } from './ports.ts';
import { deployFolder } from './tools.ts';

const network = ownNetwork();
const etcd = await startEtcd();
const portsOfEtcd = await openPorts();
const newPorts = async (): Promise<string[]> =>
  (await openPorts()).filter((each) => !portsOfEtcd.includes(each));

const keys = await temporaryFolder('herald-ports');
after(() => Promise.all([etcd[Symbol.asyncDispose](), keys[Symbol.asyncDispose]()]));
const secure = { HERALD_INSECURE: '' };
const certs = await runHerald(
  ['certs', '--cluster', 'prod', '--out', keys.path, '--elector', 'a'],
  secure,
);
assert.equal(certs.exit, 0, certs.stderr);
await foundCluster(etcd, 'prod');

const advertise = ['--advertise', network.address];
const access = ['--keys', join(keys.path, 'a'), '--etcd', etcd.endpoint, '--ttl', '60s'];
const node = ['--keys', join(keys.path, 'node'), ...advertise];
const command = ['--', 'sh', '-c', 'trap "" USR1; echo it runs; exec sleep 600'];

const untilPrinted = (program: Program, text: string): Promise<unknown> =>
  eventually(`"${text}"`, () => {
    assert.ok(program.isRunning, program.stderr);
    return program.stdout.includes(text);
  });

for (const [name, words, ready] of [
  ['node', node, 'node ready'],
  ['elector', [...access, '--election', 'elector', ...advertise], 'leadership started'],
  ['run', [...access, '--election', 'run', ...advertise, ...command], 'it runs'],
  ['once', ['job', ...access, '--schedule', '@yearly', '--now', ...command], 'it runs'],
] as const) {
  test(`herald ${name} opens the listed ports, and no debugger at SIGUSR1`, async () => {
    await using program = startHerald([name, ...words], secure);
    await untilPrinted(program, ready);
    program.signal('SIGUSR1');
    assert.deepEqual(await newPorts(), listedPorts(`herald ${name}`));
    assert.ok(program.isRunning);
    // A debugger that was too slow for that list still announces itself.
    await program.stop();
    assert.doesNotMatch(program.stderr, /debugger/i);
  });
}

test('each option that opens a port is listed, and opens only that one', async () => {
  const { stdout: help } = await runHerald(['node', '--help']);
  const flags: readonly string[] = help.match(/(?<=^ {2})--\w+-listen/gm) ?? assert.fail(help);
  const addressOf = (flag: string): string => `127.0.0.1:${5_000 + flags.indexOf(flag)}`;
  const given = flags.flatMap((flag) => [flag, addressOf(flag)]);
  const expected = [...listedPorts('herald node', ...flags), ...flags.map(addressOf)];
  await using program = startHerald(['node', ...node, ...given], secure);
  await untilPrinted(program, 'node ready');
  await eventually('the ports', async () => (await newPorts()).length >= expected.length);
  assert.deepEqual(await newPorts(), expected);
});

test('the libraries open the listed ports', async () => {
  const elector = {
    keys: join(keys.path, 'a'),
    etcd: etcd.endpoint,
    advertise: network.address,
    elections: { library: `${network.address}:8080` },
  };
  const client = {
    keys: join(keys.path, 'client'),
    seeds: [`${network.address}:7400`],
    election: 'library',
  };
  const script = `
    import { createClient } from '${import.meta.resolve('@herald/client')}';
    import { createElector } from '${import.meta.resolve('@herald/elector')}';
    setInterval(() => undefined, 1_000);
    await createElector(${JSON.stringify(elector)});
    await createClient(${JSON.stringify(client)}).getLeader({ timeoutMs: 60_000 });
    console.log('it leads');`;
  await using program = startProgram([process.execPath, '--input-type=module', '--eval', script]);
  await untilPrinted(program, 'it leads');
  assert.deepEqual(await newPorts(), listedPorts('createElector', 'createClient'));
});

test('herald dev listens only on loopback', async () => {
  await using dev = startHerald(['dev', '--nodes', '1'], secure);
  await untilPrinted(dev, '2. A client asks');
  const hosts = new Set((await newPorts()).map((each) => each.replace(/\d+$/, '*')));
  assert.deepEqual([...hosts], listedPorts('herald dev'));
});

test('docker-compose.yml publishes the listed ports', async () => {
  const text = await readFile(join(deployFolder, '../docker-compose.yml'), 'utf8');
  const { services } = parse(text, { merge: true, maxAliasCount: -1 }) as {
    readonly services: Record<string, { readonly ports?: readonly string[] }>;
  };
  const published = Object.values(services)
    .flatMap(({ ports = [] }) => ports)
    .map((each) => each.replace(/\$\{\w+:-(\d+)\}/, '$1').replace(/:\d+$/, ''));
  assert.deepEqual(published.sort(), listedPorts('docker-compose.yml'));
});
