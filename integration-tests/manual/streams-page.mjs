/** Runs the samples of docs/STREAMS.md as they are printed: servers as programs, callers in this process. */
import { appendFileSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { eventually, startProgram, takeFreePorts, temporaryFolder } from '@herald/testbed';
import ts from 'typescript';
import { documents } from '../../scripts/documents.mjs';

const given = 'scripts/pages/docs-STREAMS';

/** A folder with the samples as JavaScript. `published.slow.test.mjs` checks their types. */
export async function writeSamples() {
  const folder = await temporaryFolder('herald-streams');
  const { blocks } = documents.find(({ path }) => path === 'docs/STREAMS.md');
  const others = readdirSync(given).map((file) => ({
    file,
    text: readFileSync(join(given, file), 'utf8'),
  }));
  for (const { file, text } of [...blocks, ...others]) {
    const code = ts.transpile(text, { module: 'esnext', target: 'es2025' });
    writeFileSync(join(folder.path, file.replace(/ts$/, 'js')), code);
  }
  writeFileSync(join(folder.path, 'package.json'), '{ "type": "module" }');
  symlinkSync(resolve('node_modules'), join(folder.path, 'node_modules'));
  return folder;
}

/** Puts Express's `compression` in front of the server that a sample creates. */
const behindCompression = `
  import http from 'node:http';
  import { syncBuiltinESMExports } from 'node:module';
  import compression from 'compression';
  import express from 'express';
  const { createServer } = http;
  http.createServer = (listener) => createServer(express().use(compression(), listener));
  syncBuiltinESMExports();`;

/** Serves `/leader` as PROXIES.md asks. */
const serveChecks = (port) => `
  (await import('node:http')).createServer((_request, response) => {
    if (guard.check() === undefined) return response.end();
    if (elector.election('feed').state === 'leading') response.setHeader('herald-handing-over', 'true');
    response.writeHead(503).end();
  }).listen(${port}, '127.0.0.1');`;

/** Work that holds up a hand-over until SIGUSR2. */
const slowWork = `
  for await (const _ of elector.election('feed').leadership())
    await new Promise((go) => process.once('SIGUSR2', go));`;

/** A service of one kind (`sse`, `ws` or `grpc`), whose storage gets a numbered event every `everyMs`. */
export async function newFeed({ folder, etcd, kind, replicasMax, everyMs }) {
  const storage = join(folder, `${kind}.events`);
  const ports = await takeFreePorts(3 * replicasMax);
  const checkPorts = ports.splice(2 * replicasMax);
  const seeds = ports.splice(replicasMax).map((port) => `127.0.0.1:${port}`);
  const sample = await import(pathToFileURL(join(folder, `${kind}-caller.js`)));
  const follow =
    sample.follow ??
    (async (client, handle, log) => {
      for await (const event of sample.events(client, log)) handle(event);
    });
  const replicas = [];
  let stored = 0;
  writeFileSync(storage, '');
  const writer = setInterval(() => appendFileSync(storage, `${++stored}\n`), everyMs);
  return {
    replicas,
    ports,
    checkPorts,
    clientOptions: { seeds, election: 'feed', insecure: true },

    /** Resolves when the replica is a candidate. */
    async startReplica(ttlSeconds, { isCompressed = false, isSlow = false } = {}) {
      const [port, listen] = [ports[replicas.length], seeds[replicas.length]];
      const options = { storage, servicePort: port, etcd, cluster: kind, listen, ttlSeconds };
      const main = `
        import { elector, guard } from './service.js';
        ${isCompressed ? behindCompression : ''}
        await import('./${kind}-server.js');
        ${serveChecks(checkPorts[replicas.length])}
        while (elector.election('feed').place === 0) await new Promise((go) => setTimeout(go, 20));
        console.log('ready');
        ${isSlow ? slowWork : ''}`;
      const words = ['--input-type=module', '--eval', main, 'replica', JSON.stringify(options)];
      const program = startProgram([process.execPath, ...words], { name: kind, cwd: folder });
      replicas.push({ port, program });
      await program.logged('ready');
    },

    /** Starts the caller's sample, and records its events and what it logs about the ends of streams. */
    startCaller(client) {
      const [events, ends] = [[], []];
      let failure;
      follow(
        client,
        (event) => events.push({ ...event, atMs: performance.now() }),
        (word) => ends.push(word),
      ).then(
        () => (failure = new Error('the caller has returned')),
        (error) => (failure = error),
      );
      const until = (what, probe) =>
        eventually(what, () => {
          if (failure !== undefined) throw failure;
          return probe();
        });
      return { events, ends, until };
    },

    /** Returns the number of the last event. */
    stopWriting() {
      clearInterval(writer);
      return stored;
    },

    async close() {
      clearInterval(writer);
      await Promise.all(replicas.map(({ program }) => program.kill()));
    },
  };
}
