/** What commands report of a port that closes each connection, as a member does at its limit or while it shuts down. */
import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { createGrpcTransport, createOperator } from '@herald/client';
import { runHere } from '@herald/program/test-support';
import { listenOnLoopback, temporaryFolder } from '@herald/testbed';
import { overGrpc } from './ask/command-io.ts';
import { createProgram } from './program.ts';

const herald = (...words: readonly string[]) => runHere(createProgram(overGrpc), words, {});

test('commands name the limit of connections as a possible cause, with keys and without', async (t) => {
  await using folder = await temporaryFolder('herald-limit');
  const made = await herald('certs', '--cluster', 'prod', '--out', folder.path);
  assert.equal(made.exit, 0, made.stderr);
  const server = createServer((socket) => socket.destroy());
  t.after(() => server.close());
  const address = `127.0.0.1:${await listenOnLoopback(server)}`;
  const advice = /--connections-per-address-max.* clients that are never closed/;
  const keys = join(folder.path, 'operator');
  for (const [flags, access] of [
    [['--insecure'], { insecure: true }],
    [['--keys', keys], { keys }],
  ] as const) {
    const { exit, stderr } = await herald(
      'members',
      '--join',
      address,
      ...flags,
      '--timeout',
      '30s',
    );
    assert.equal(exit, 3, stderr);
    assert.match(stderr, advice);
    await using operator = createOperator({ elector: address, ...access });
    await assert.rejects(operator.status({ timeoutMs: 30_000 }), advice);
  }
});

test('only a transport with keys rules the limit out if a connection ends after its handshake', async () => {
  await using folder = await temporaryFolder('herald-limit');
  await herald('certs', '--cluster', 'prod', '--out', folder.path);
  const status = () => Promise.reject(new Error('Last error: read ECONNRESET'));
  for (const access of [{ insecure: true }, { keys: join(folder.path, 'operator') }]) {
    await using operator = createOperator({
      elector: 'a:1',
      transport: { ...createGrpcTransport(access), status },
    });
    const isNamed = ({ message }: Error): boolean => message.includes('never closed');
    assert.equal(await operator.status().catch(isNamed), 'insecure' in access);
  }
});
