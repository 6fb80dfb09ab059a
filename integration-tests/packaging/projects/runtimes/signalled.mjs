/**
 * A leader with one piece of work, which ends on SIGUSR2. The arguments name the parts of the program, in the order in
 * which they are set up. Its server keeps it alive, as in a real service.
 */
import { writeSync } from 'node:fs';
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

const parts = {
  elector: async () => (elector = await start('payments', true)),
  on: () => process.on('SIGTERM', cleanUp),
  once: () => process.once('SIGTERM', cleanUp),
  'once-first': () => process.prependOnceListener('SIGTERM', cleanUp),
  'on-counting': () =>
    process.on('SIGTERM', () => {
      if (process.listenerCount('SIGTERM') > 0) cleanUp();
    }),
  alone: () =>
    process.on('SIGTERM', () => {
      if (process.listenerCount('SIGTERM') === 1) cleanUp();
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
  const release = closeOnSignal({ stop: close, hurry: () => undefined });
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
