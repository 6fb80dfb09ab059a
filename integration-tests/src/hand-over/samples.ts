/**
 * Restarts the manual's servers under load, with uploads, compression and idle connections. `manual/recipes/` runs all
 * recipes, but only before a release.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, symlink, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Client, credentials } from '@grpc/grpc-js';
import { createClient, type Election } from '@herald/client';
import { leaderChannel } from '@herald/client/grpc';
import {
  eventually,
  patienceMs,
  startProgram,
  takeFreePorts,
  temporaryFolder,
  type EtcdServer,
  type Program,
} from '@herald/testbed';
import { beginUpload } from './upload.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const callers = 8;
export const wholeService = 'A whole service';
const payPath = '/shop.Payments/Pay';

/** The code that the samples leave out. A payment fails if the database is closed while it runs. */
const files = {
  'package.json': '{ "type": "module" }',
  'service.js': `
    import { setTimeout as delay } from 'node:timers/promises';
    import { readFileSync } from 'node:fs';
    import { compareTokens, createElector, leaderGuard } from 'herald';
    const [etcd, cluster, listen, servicePort, stopTimeout, otherPort] = process.argv.slice(2);
    const log = (msg) => console.log(JSON.stringify({ msg }));
    let isOpen = true;
    export const [port, grpcPort] = [servicePort, otherPort].map(Number);
    const payUnlessFenced = async (token) => compareTokens(token, readFileSync('fence', 'utf8')) < 0 ? undefined : pay();
    export const database = { payUnlessFenced, end: async () => { await delay(20); isOpen = false; log('database closed'); } };
    export async function pay() {
      await delay(50);
      if (!isOpen) throw new Error('the database is closed');
      return servicePort.padEnd(4_000); // long enough to be compressed
    }
    const [toBytes, toText] = [(text) => Buffer.from(text), String];
    export const payments = { pay: { path: '${payPath}', requestDeserialize: toText, responseSerialize: toBytes } };
    const elections = [{ name: 'payments', address: '127.0.0.1:' + port, metadata: { grpcPort: otherPort } }];
    export const options = { etcd, cluster, listen, elections, ttlSeconds: 60, stopTimeoutMs: Number(stopTimeout), insecure: true };
    export let elector, guard;
    export async function join() {
      elector = await createElector(options);
      guard = leaderGuard(elector, 'payments');
    }`,
  fence: '0:0',
  'app.module.js': `
    import { Controller, Module, Post } from '@nestjs/common';
    import { database, pay } from './service.js';
    class Payments { pay() { return pay(); } }
    Post()(Payments.prototype, 'pay', Object.getOwnPropertyDescriptor(Payments.prototype, 'pay'));
    Controller('payments')(Payments);
    export class AppModule { onModuleDestroy() { return database.end(); } }
    Module({ controllers: [Payments] })(AppModule);`,
};

/** Replace a recipe's import of the same module, to add routes, compression and a check. */
const wrappers: Readonly<Record<string, string>> = {
  express: `import plain from 'express';
    const express = Object.assign(() => plain().get('/stream', (_, response) => response.write('open'))
      .post('/silent', () => {}).post('/early', (_, response) => response.end()), plain);`,
  fastify: `import plain from 'fastify'; import compress from '@fastify/compress';
    const made = plain(); await made.register(compress); const Fastify = () => made;`,
  herald: `import { subscribe } from 'node:diagnostics_channel';
    import * as herald from 'herald';
    // Node warns of an eleventh listener, and a program's own middleware may have added ten.
    const count = (each) => each.eventNames().flatMap((name) => each.listeners(name)).length;
    function shutDownOnSignal(elector, server, close) {
      let before;
      const note = ({ request, response }) => (before = [request, response].map(count).join());
      subscribe('http.server.request.start', note);
      const closed = herald.shutDownOnSignal(elector, server, close);
      subscribe('http.server.request.start', ({ request, response }) => {
        if ([request, response].map(count).join() !== before) console.error('it adds a listener');
      });
      return closed;
    }`,
};

const read = (name: string): Promise<string> => readFile(join(root, 'docs', name), 'utf8');
const page = (await read('HANDOVER.md')) + (await read('INTEGRATIONS.md'));

export function sampleOf(heading: string): string {
  const words = `### ${heading}\n`;
  const sample = page.split(words)[1]?.split('```js\n')[1]?.split('```')[0];
  assert.ok(sample !== undefined, `the page has a sample after "${words}"`);
  return sample;
}

function mainOf(heading: string): string {
  if (heading === wholeService) return sampleOf(heading);
  const wrapped = sampleOf(heading).replaceAll(
    /^import .* from '(.*)';$/gm,
    (line, name: string) => wrappers[name] ?? line,
  );
  return `import { join } from './service.js'; await join(); ${wrapped}`;
}

interface Payer extends Disposable {
  /** Resolves with the port of the copy that answered. */
  pay(signal: AbortSignal): Promise<string>;
}

function httpPayer(election: Election, isCompressed: boolean): Payer {
  return {
    async pay(signal) {
      const answer = await election.fetch('/payments', { method: 'POST', body: '{}', signal });
      const text = await answer.text();
      assert.ok(answer.ok, `${answer.status} ${text}`);
      assert.equal(answer.headers.has('content-encoding'), isCompressed);
      return text;
    },
    [Symbol.dispose]: () => undefined,
  };
}

function grpcPayer(election: Election): Payer {
  const { target, options } = leaderChannel(election, { port: { metadata: 'grpcPort' } });
  const stub = new Client(target, credentials.createInsecure(), options);
  const toBytes = (text: string): Buffer => Buffer.from(text);
  return {
    pay: (signal) =>
      new Promise((resolve, reject) => {
        const limit = { deadline: Date.now() + patienceMs };
        const call = stub.makeUnaryRequest(
          payPath,
          toBytes,
          String,
          'order',
          limit,
          (error, port = '') => (error ? reject(error) : resolve(port)),
        );
        signal.addEventListener('abort', () => call.cancel());
      }),
    [Symbol.dispose]: () => stub.close(),
  };
}

/**
 * Replaces two copies of a sample in turn, while every tenth call is given up. No other call may fail.
 *
 * @returns the longest time without an answer
 */
export async function replaceCopies(
  t: TestContext,
  etcd: EtcdServer,
  heading: string,
): Promise<number> {
  await using folder = await temporaryFolder('herald-shutdown');
  await symlink(join(root, 'node_modules'), join(folder.path, 'node_modules'));
  for (const [name, text] of Object.entries({ ...files, 'main.js': mainOf(heading) })) {
    await writeFile(join(folder.path, name), text);
  }
  const cluster = `samples-${heading.replaceAll(/\W/g, '')}`;
  const ports = (await takeFreePorts(2)).map(String);
  const grpcPorts = (await takeFreePorts(2)).map(String);
  const seeds = (await takeFreePorts(2)).map((port) => `127.0.0.1:${port}`);
  const copies: Program[] = [];
  t.after(() => Promise.all(copies.map((each) => each.kill())));
  const start = async (at: number): Promise<void> => {
    // With this stop timeout, copy 1 does not end in time if it waits for anything but an upload.
    const stopTimeout = at === 1 ? '600000' : '8000';
    const words = [
      'main.js',
      etcd.endpoint,
      cluster,
      seeds[at]!,
      ports[at]!,
      stopTimeout,
      grpcPorts[at]!,
    ];
    const copy = startProgram([process.execPath, ...words], { cwd: folder.path });
    copies[at] = copy;
    await eventually('the copy listens', (note) => {
      assert.ok(copy.isRunning, copy.describeEnd());
      const probe = connect(Number(ports[at]), '127.0.0.1');
      return once(probe, 'connect').then(() => probe.destroy(), note);
    });
  };
  await start(0);
  // The whole service listens before it has joined the election.
  await eventually(
    'the first copy has joined',
    async () => (await etcd.keys(`herald/${cluster}/payments/`)).length > 0,
  );
  await start(1);

  await using client = createClient({
    seeds,
    election: 'payments',
    insecure: true,
    timeoutMs: patienceMs,
  });
  const answers: string[] = [];
  const failures: string[] = [];
  const done = new AbortController();
  using http = httpPayer(client, heading === wholeService || heading === 'Fastify');
  using grpc = heading === wholeService ? grpcPayer(client) : undefined;
  let [callCount, givenUpCount, longestPauseMs, answeredAtMs] = [0, 0, 0, Infinity];
  const calling = Array.from({ length: callers }, async (_, caller) => {
    const payer = (caller % 2 === 0 ? grpc : undefined) ?? http;
    while (!done.signal.aborted) {
      const signal =
        ++callCount % 10 === 0 ? AbortSignal.timeout(25) : new AbortController().signal;
      try {
        answers.push((await payer.pay(signal)).replaceAll(/\D/g, ''));
        longestPauseMs = Math.max(longestPauseMs, performance.now() - answeredAtMs);
        answeredAtMs = performance.now();
      } catch (error) {
        if (signal.aborted) givenUpCount++;
        else failures.push(String(error));
      }
      await delay(caller);
    }
  });
  const untilAnswered = (at: number): Promise<unknown> => {
    answers.length = 0;
    return eventually(
      `copy ${at} answers`,
      () => answers.filter((port) => port === ports[at]).length > 5 * callers,
    );
  };

  const stop = async (at: number): Promise<void> => {
    const leader = copies[at]!;
    await untilAnswered(at);
    await eventually(
      'a standby has joined',
      async () => (await etcd.keys(`herald/${cluster}/payments/`)).length > 1,
    );
    // A connection that is never used must not keep the process alive.
    const port = Number((heading === wholeService ? grpcPorts : ports)[at]);
    const unused = connect(port, '127.0.0.1').on('error', () => undefined);
    t.after(() => unused.destroy());
    await once(unused, 'connect');
    const address = `127.0.0.1:${ports[at]}`;
    if (heading === 'Express') {
      (await fetch(`http://${address}/stream`)).text().catch(() => undefined);
      // Nor must an upload that its caller has given up, or one that has its answer.
      (await beginUpload(address, '/silent')).destroy();
      const answered = await beginUpload(address, '/early');
      const sender = setInterval(() => answered.write(' '), 100);
      t.after(() => clearInterval(sender));
    }
    // The upload to copy 0 never ends.
    const hasUpload =
      heading === 'Express' || (['Fastify', 'NestJS'].includes(heading) && at === 1);
    const upload = hasUpload ? await beginUpload(address) : undefined;
    const outcome = new Promise((resolve) => {
      upload?.on('error', resolve).on('response', (head) => resolve(head.resume().statusCode));
    });
    leader.signal('SIGTERM');
    if (upload && at === 1) {
      await untilAnswered(0);
      await delay(4_000); // a slow sender, which outlasts the 2 s that other connections get
      upload.end('{}');
      assert.equal(await outcome, 421);
    }
    await eventually('the leader ends', () => !leader.isRunning);
    assert.equal(leader.exit, 0, leader.describeEnd());
    assert.doesNotMatch(leader.stderr, /adds a listener|MaxListenersExceeded/);
    assert.equal(leader.loggedSoFar('database closed').length, 1);
  };

  try {
    await stop(0);
    await start(0);
    await stop(1);
    await untilAnswered(0);
  } finally {
    done.abort();
  }
  await Promise.all(calling);
  assert.deepEqual(failures, []);
  assert.ok(givenUpCount > 0);
  t.diagnostic(
    `${callCount} calls, ${givenUpCount} given up, longest pause ${Math.round(longestPauseMs)} ms`,
  );
  if (grpc !== undefined) {
    await writeFile(join(folder.path, 'fence'), '4000000000:1');
    const refused = await fetch(`http://127.0.0.1:${ports[0]}/payments`, { method: 'POST' });
    assert.deepEqual([refused.status, refused.headers.get('herald-outcome')], [500, 'unknown']);
  }
  return longestPauseMs;
}
