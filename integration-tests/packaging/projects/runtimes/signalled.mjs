/**
 * A leader with one piece of work, which ends on SIGUSR2. The arguments name the parts of the program, in the order in
 * which they are set up. Its server keeps it alive, as in a real service.
 */
import { writeFileSync, writeSync } from 'node:fs';
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import { createElector } from 'herald';

const say = (msg, more) => writeSync(1, `${JSON.stringify({ msg, ...more })}\n`);
const server = createServer().listen(0, '127.0.0.1');
const start = (election, handleSignals) =>
  createElector({
    etcd: process.env.ETCD,
    cluster: process.env.CLUSTER,
    elections: [election],
    insecure: true,
    listen: '127.0.0.1:0',
    ttlSeconds: 300,
    stopTimeoutMs: 600_000,
    handleSignals,
  });

let elector;

/** Calls back well after the elector has closed. It creates no promise that could be waited for. */
function afterElector(then) {
  if (elector.member.closing.aborted) setTimeout(then, 500);
  else setTimeout(afterElector, 10, then);
}

function cleanUp() {
  say('handler');
  afterElector(() => server.close(() => say('cleaned')));
}

/** What a bundler makes of an import of `node:process`. */
const imported = { default: process };
const isAlone = (signal) => process.listenerCount(signal) === 1;
const end = () => server.close(() => say('cleaned'));

/** Listeners that act only if they are alone. Most are spelt so that no pattern matches them. */
const alone = {
  commented(signal) {
    // The program may have a handler of its own.
    if (process.listenerCount(signal) > 1) return;
    end();
  },
  async awaiting(signal) {
    /* The program may have a handler of its own. */
    if (process.listenerCount(signal) > 1) return;
    await new Promise(afterElector);
    end();
  },
  minified: (e) => void (process.listenerCount(e) > 1 || server.close(() => say('cleaned'))),
  bundled(signal) {
    if (imported.default.listenerCount(signal) === 1) end();
  },
  variable() {
    const count = process.listenerCount('SIGTERM');
    if (count === 1) end();
  },
  bound: ((signal) => isAlone(signal) && end()).bind(null),
  logging(signal) {
    say('handler');
    if (isAlone(signal)) end();
  },
};

let isStopping = false;
function exitAtSecondCall(signal) {
  const mayExit = isAlone(signal);
  if (!isStopping) {
    isStopping = true;
    cleanUp();
  } else if (mayExit) process.exit(1);
}

/** Prisma installs its hook with its first engine. No engine is there to load, which does not matter to the hook. */
async function startPrisma() {
  const { getPrismaClient } = createRequire(import.meta.url)('@prisma/client/runtime/library.js');
  writeFileSync(`${process.env.CLUSTER}.prisma`, '');
  const Client = getPrismaClient({
    document: {
      datamodel: { models: [], enums: [], types: [] },
      mappings: { modelOperations: [], otherOperations: { read: [], write: [] } },
    },
    dirname: process.cwd(),
    filename: `${process.env.CLUSTER}.prisma`,
    relativePath: '',
    relativeEnvPaths: {},
    datasourceNames: [],
    activeProvider: 'sqlite',
  });
  const client = new Client();
  client._engine.libraryInstantiationPromise.catch(() => undefined);
  return client;
}

const parts = {
  ...Object.fromEntries(
    Object.entries(alone).map(([name, listener]) => [name, () => process.on('SIGTERM', listener)]),
  ),
  'once-alone': () => process.once('SIGTERM', () => process.listenerCount('SIGTERM') > 0 || end()),
  prisma: startPrisma,
  'prisma-hook': async () => (await startPrisma()).$on('beforeExit', async () => say('hook')),
  elector: async () => (elector = await start('payments', true)),
  on: () => process.on('SIGTERM', cleanUp),
  once: () => process.once('SIGTERM', cleanUp),
  'once-first': () => process.prependOnceListener('SIGTERM', cleanUp),
  'on-counting': () =>
    process.on('SIGTERM', () => {
      if (process.listenerCount('SIGTERM') > 0) cleanUp();
    }),
  'exits-at-second': () => process.on('SIGTERM', exitAtSecondCall.bind(null)),
  'close-with-grace': async () =>
    (await import('close-with-grace')).default({ delay: 600_000, skip: ['SIGUSR2'] }, async () => {
      say('handler');
      await new Promise(afterElector);
      // Herald warns 5 s after the hand-over, if it doubts that anybody ends the process.
      await new Promise((resolve) => setTimeout(resolve, 5_500));
      say('cleaned');
    }),
  'signal-exit-3': async () => (await import('signal-exit-3')).default(() => void say('hook')),
  'signal-exit-4': async () => (await import('signal-exit-4')).onExit(() => void say('hook')),
};

/** A second elector, which closes last. The code of a release handles its signals. */
async function startReleased(commit) {
  const { closeOnSignal } = await import(`./released/${commit}.mjs`);
  const other = await start('reports', false);
  const close = async () => {
    await new Promise(afterElector);
    await other.close();
    say('closed');
    release();
  };
  const release = closeOnSignal({ close, stop: close, hurry: () => undefined });
}

for (const name of process.argv.slice(2)) await (parts[name] ?? startReleased)(name);

for await (const { signal } of elector.election('payments').leadership()) {
  signal.addEventListener('abort', () => say('told'));
  const ended = new Promise((resolve) => process.once('SIGUSR2', resolve));
  setImmediate(() => {
    say('works', { pid: process.pid, firstListener: process.rawListeners('SIGTERM')[0].name });
  });
  await ended;
  say('worked');
}
