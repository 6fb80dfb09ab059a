/** Runs `herald node` as a real process, and checks its start, its answers, its shutdown and its errors. */
import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { credentials, status, type ServiceError } from '@grpc/grpc-js';
import { parseElectionName } from '@herald/core';
import { heraldWith, ProgramHere, runHere } from '@herald/program/test-support';
import {
  eventually,
  listenOnLoopback,
  patienceMs,
  runHerald,
  startHerald,
  temporaryFolder,
  type EndedProgram,
} from '@herald/testbed';
import { channelOptions, NodeClient } from '@herald/wire';
import { nodeCommand } from './node-command.ts';

/** Runs it to its end within this process. */
function run(argv: readonly string[]): Promise<EndedProgram> {
  return runHere(heraldWith(nodeCommand), ['node', ...argv], { HERALD_INSECURE: 'true' });
}

const base = ['node', '--cluster', 'main-tests', '--listen', '127.0.0.1:0'];

test('a node starts, joins, answers, and serves HTTP', async () => {
  await using first = new ProgramHere(heraldWith(nodeCommand), [
    ...base,
    '--insecure',
    '--id',
    'node-a',
  ]);
  const { address, nodeId } = await first.logged('node ready');
  assert.equal(nodeId, 'node-a');
  await using second = startHerald([
    ...base,
    ...['--id', 'node-b', '--join', String(address), '--http-listen', '127.0.0.1:0'],
    ...['--dns-listen', '127.0.0.1:0'],
  ]);
  assert.equal((await second.logged('DNS server ready'))['zone'], 'main-tests.herald');
  const { url } = await second.logged('HTTP server ready');
  const readyz = async (): Promise<string> => (await fetch(`${String(url)}/readyz`)).text();
  await eventually('a link', async () => (await readyz()).includes('"reason":"1 links"'));
  assert.equal((await fetch(`${String(url)}/livez`)).status, 200);
  const members = await (await fetch(`${String(url)}/v1/members`)).json();
  assert.equal((members as { total: number }).total, 2);
  const metrics = await (await fetch(`${String(url)}/metrics`)).text();
  assert.match(metrics, /^herald_links\{direction="outbound"\} 1$/m);
  assert.match(metrics, /^herald_frames_total\{direction="received"\} [1-9]/m);
  assert.match(metrics, /^# TYPE herald_news_hops histogram$/m);
  assert.match(metrics, /^herald_isolated 0$/m);
  assert.match(metrics, /^process_cpu_seconds_total/m);
});

test('SIGTERM ends watches with UNAVAILABLE, and then the process with 0', async () => {
  await using node = startHerald([...base, '--id', 'node-a']);
  const { address } = await node.logged('node ready');
  const client = new NodeClient(
    String(address),
    credentials.createInsecure(),
    channelOptions.query,
  );
  const election = parseElectionName('payments');
  const watch = client.watchLeader({ election, minVersion: undefined, includeRenewals: false });
  const ended = new Promise<ServiceError>((resolve) => {
    watch.on('error', (error) => {
      resolve(error as ServiceError);
    });
  });
  await new Promise((resolve) => watch.once('data', resolve));
  assert.equal(
    await node.stop({ graceMs: patienceMs }),
    0,
    'what takes longer than it may ends with 1',
  );
  assert.equal(node.stderr, '');
  assert.equal((await ended).code, status.UNAVAILABLE);
  client.close();
});

test('a port in use ends the process with 3, and the error names the remedy', async () => {
  const holder = createServer();
  const port = await listenOnLoopback(holder);
  const { exit, stderr } = await run(['--cluster', 'main-tests', '--listen', `127.0.0.1:${port}`]);
  assert.equal(exit, 3);
  assert.match(stderr, /--listen 127\.0\.0\.1:\d+: .* is in use .*; stop what holds it/);
  await new Promise((resolve) => holder.close(resolve));
});

test('an address of another machine ends the process with 3, and the error names the remedy', async () => {
  const { exit, stderr } = await run(['--cluster', 'main-tests', '--listen', '192.0.2.1:7400']);
  assert.equal(exit, 3);
  assert.match(stderr, /--listen 192\.0\.2\.1:7400: .* not an address of this machine/);
  assert.doesNotMatch(stderr, /what holds it/);
});

test('invalid options end the process with 2 before it starts, and the error names each of them', async () => {
  const wrong = ['--fanout', '99', '--joyn', '127.0.0.1:1', '--xds-listen', '0.0.0.0:7411'];
  const { exit, stderr, stdout } = await run(wrong);
  assert.equal(exit, 2);
  assert.equal(stdout, '');
  assert.match(stderr, /--fanout: must be a whole number from 2 to 16, got 99/);
  assert.match(stderr, /--xds-listen: must be on 127.0.0.1 or \[::1\], since it is not encrypted/);
  assert.match(stderr, /--joyn: is not a known flag; did you mean --join\?/);
});

test('a certificate for another cluster ends the process with 2, and the error names --cluster', async () => {
  const { path: out } = await temporaryFolder('herald-node-test');
  const certs = ['certs', '--cluster', 'prod', '--elector', 'a', '--out', out];
  assert.equal((await runHerald(certs)).exit, 0);
  const keys = ['--no-insecure', '--keys', join(out, 'node')];
  const { exit, stderr } = await run([...keys, '--cluster', 'prd', '--listen', '127.0.0.1:0']);
  assert.equal(exit, 2);
  assert.match(stderr, /--cluster prd: this certificate is for cluster prod: leave out --cluster/);
});

test('--help shows every option', async () => {
  const { exit, stdout } = await run(['--help']);
  assert.equal(exit, 0);
  for (const flag of ['--id', '--cluster', '--listen', '--advertise', '--join', '--http-listen']) {
    assert.match(stdout, new RegExp(`${flag} <`));
  }
});

test('a bad zone and bad metadata are both reported, with the key', async () => {
  const node = await run(['--zone', 'a\u0001', '--metadata', `rack=${'x'.repeat(1_025)}`]);
  assert.equal(node.exit, 2);
  assert.match(node.stderr, /^ +--zone: must be valid text/m);
  assert.match(node.stderr, /^ +--metadata "rack": must be at most 1024 bytes/m);
});
