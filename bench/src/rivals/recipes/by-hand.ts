/** What the rivals leave to their user: the guard, the hand-over and the caller's retries. */
import { EventEmitter, once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { loadClient } from './clients.ts';
import { port, post, report, timeoutMs, type Handler } from './recipe.ts';

const unsentCodes = ['ECONNREFUSED', 'EHOSTUNREACH', 'UND_ERR_CONNECT_TIMEOUT'];

export function serveWhile(leads: () => boolean, resign: () => unknown, handle: Handler) {
  const running = new Set<Promise<void>>();
  let isStopping = false;
  const accepts = () => !isStopping && leads();
  createServer((request, response) => {
    if (!accepts()) return void response.writeHead(503, { connection: 'close' }).end();
    const done: Promise<void> = handle(request, response).finally(() => running.delete(done));
    running.add(done);
  }).listen(port);
  process.once('SIGTERM', () => {
    isStopping = true;
    const resigned = Promise.allSettled(running).then(resign).catch(report);
    // The replica refuses calls for another second, until the callers have moved.
    void Promise.race([resigned, delay(2_000)]).then(() => setTimeout(() => process.exit(), 1_000));
  });
  return accepts;
}

/** Repeats a call only if it was refused or never sent, and at once if the leader changes. */
export async function follower() {
  const { Agent } = await loadClient('undici');
  const dispatcher = new Agent({ connect: { timeout: 500 } });
  const changes = new EventEmitter().setMaxListeners(0);
  let leader: string | undefined;

  function follow(host: string | undefined): void {
    if (host === leader) return;
    leader = host;
    changes.emit('change');
  }

  async function send(path: string): Promise<Response> {
    const options = { ...post, dispatcher, signal: AbortSignal.timeout(timeoutMs) };
    for (let pauseMs = 100; ; pauseMs = Math.min(2 * pauseMs, 1_000)) {
      const tried = leader;
      if (tried) {
        const response = await fetch(`http://${tried}:${port}${path}`, options).catch(throwIfSent);
        if (response && response.status !== 503) return response;
        await response?.body?.cancel();
      }
      const pause = { signal: AbortSignal.timeout(pauseMs) };
      if (tried === leader) await once(changes, 'change', pause).catch(() => undefined);
      options.signal.throwIfAborted();
    }
  }

  return { follow, send };
}

function throwIfSent(error: unknown): undefined {
  if (!unsentCodes.includes((error as { cause?: { code?: string } }).cause?.code ?? ''))
    throw error;
}
