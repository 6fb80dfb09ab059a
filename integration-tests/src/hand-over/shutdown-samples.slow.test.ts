/** The samples of docs/HANDOVER.md, as they stand there, are restarted under load. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, symlink, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Client, credentials } from '@grpc/grpc-js';
import { createClient, type Election } from '@herald/client';
import { leaderChannel } from '@herald/client/grpc';
import {
  eventually,
  patienceMs,
  startEtcd,
  startProgram,
  takeFreePorts,
  temporaryFolder,
  type EtcdServer,
  type Program,
} from '@herald/testbed';
import { beginUpload } from './upload.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const callers = 8;
const payPath = '/shop.Payments/Pay';

/** The code that the samples leave out. A payment fails if the database is closed while it runs. */
const files = {
  'package.json': '{ "type": "module" }',
  'service.js': `
    import { setTimeout as delay } from 'node:timers/promises';
    import { createElector, leaderGuard } from 'herald';
    const [etcd, cluster, listen, servicePort, stopTimeout] = process.argv.slice(2);
    const log = (msg) => console.log(JSON.stringify({ msg }));
    let isOpen = true;
    export const port = Number(servicePort);
    export const database = { end: async () => { await delay(20); isOpen = false; log('database closed'); } };
    export async function pay() {
      await delay(50);
      if (!isOpen) throw new Error('the database is closed');
      return servicePort;
    }
    const [toBytes, toText] = [(text) => Buffer.from(text), String];
    export const payments = { pay: { path: '${payPath}', requestDeserialize: toText, responseSerialize: toBytes } };
    const elections = { payments: '127.0.0.1:' + port };
    export const elector = await createElector({ etcd, cluster, listen, elections, ttlSeconds: 60, stopTimeoutMs: Number(stopTimeout), insecure: true });
    export const guarded = leaderGuard(elector, 'payments').middleware();`,
  'app.module.js': `
    import { Controller, Module, Post } from '@nestjs/common';
    import { database, pay } from './service.js';
    class Payments { pay() { return pay(); } }
    Post()(Payments.prototype, 'pay', Object.getOwnPropertyDescriptor(Payments.prototype, 'pay'));
    Controller('payments')(Payments);
    export class AppModule { onModuleDestroy() { return database.end(); } }
    Module({ controllers: [Payments] })(AppModule);`,
};

const imports = {
  NestJS: `import { NestFactory } from '@nestjs/core'; import { AppModule } from './app.module.js';`,
  Express: `import plain from 'express';
    const express = Object.assign(() => plain().get('/stream', (_, response) => response.write('open'))
      .post('/silent', () => {}).post('/early', (_, response) => response.end()), plain);`,
  Fastify: `import Fastify from 'fastify';`,
  'node:http': `import { createServer } from 'node:http';`,
  gRPC: `import { Server, ServerCredentials } from '@grpc/grpc-js'; import { leaderGuard } from 'herald';`,
};

const page = await readFile(join(root, 'docs/HANDOVER.md'), 'utf8');

function sampleAfter(words: string): string {
  const sample = page.split(words)[1]?.split('```js\n')[1]?.split('```')[0];
  assert.ok(sample !== undefined, `the page has a sample after "${words}"`);
  return sample;
}

function samplesOf(heading: string, framework: string): Record<string, string> {
  return {
    'main.js': `${framework}
      import { database, elector, guarded, pay, payments, port } from './service.js';
      import { subscribe } from 'node:diagnostics_channel';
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
      }
      ${sampleAfter(`### ${heading}\n`)}`,
  };
}

interface Payer extends Disposable {
  /** Resolves with the port of the copy that answered. */
  pay(): Promise<string>;
}

function httpPayer(election: Election): Payer {
  return {
    async pay() {
      const answer = await election.fetch('/payments', { method: 'POST', body: 'order' });
      const text = await answer.text();
      assert.ok(answer.ok, `${answer.status} ${text}`);
      return text;
    },
    [Symbol.dispose]: () => undefined,
  };
}

function grpcPayer(election: Election): Payer {
  const { target, options } = leaderChannel(election);
  const stub = new Client(target, credentials.createInsecure(), options);
  const toBytes = (text: string): Buffer => Buffer.from(text);
  return {
    pay: () =>
      new Promise((resolve, reject) => {
        const limit = { deadline: Date.now() + patienceMs };
        stub.makeUnaryRequest(payPath, toBytes, String, 'order', limit, (error, port = '') =>
          error ? reject(error) : resolve(port),
        );
      }),
    [Symbol.dispose]: () => stub.close(),
  };
}

let etcd: EtcdServer;
before(async () => {
  etcd = await startEtcd();
});
after(() => etcd[Symbol.asyncDispose]());

describe('P12: the samples of a shutdown', { concurrency: 2 }, () => {
  for (const [index, [heading, framework]] of Object.entries(imports).entries()) {
    test(`copies on ${heading} are replaced without a failed call`, async (t) => {
      await using folder = await temporaryFolder('herald-shutdown');
      await symlink(join(root, 'node_modules'), join(folder.path, 'node_modules'));
      for (const [name, text] of Object.entries({ ...files, ...samplesOf(heading, framework) })) {
        await writeFile(join(folder.path, name), text);
      }
      const cluster = `samples-${index}`;
      const ports = (await takeFreePorts(2)).map(String);
      const seeds = (await takeFreePorts(2)).map((port) => `127.0.0.1:${port}`);
      const copies: Program[] = [];
      t.after(() => Promise.all(copies.map((each) => each.kill())));
      const start = async (at: number): Promise<void> => {
        // With this stop timeout, copy 1 does not end in time if it waits for anything but an upload.
        const stopTimeout = at === 1 ? '600000' : '8000';
        const words = ['main.js', etcd.endpoint, cluster, seeds[at]!, ports[at]!, stopTimeout];
        const copy = startProgram([process.execPath, ...words], { cwd: folder.path });
        copies[at] = copy;
        await eventually('the copy listens', (note) => {
          assert.ok(copy.isRunning, copy.describeEnd());
          const probe = connect(Number(ports[at]), '127.0.0.1');
          return once(probe, 'connect').then(() => probe.destroy(), note);
        });
      };
      await start(0);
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
      using payer = heading === 'gRPC' ? grpcPayer(client) : httpPayer(client);
      const calling = Array.from({ length: callers }, async (_, caller) => {
        while (!done.signal.aborted) {
          await payer.pay().then(
            (port) => answers.push(port),
            (error: unknown) => failures.push(String(error)),
          );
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
        // A connection that is never used must not keep the process alive.
        const unused = connect(Number(ports[at]), '127.0.0.1').on('error', () => undefined);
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
        const hasUpload = heading === 'Express' || (heading === 'Fastify' && at === 1);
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
    });
  }
});
