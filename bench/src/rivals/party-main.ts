/** A replica or the caller, the same for each recipe. It rests until its lane sends a message. */
import { setTimeout as delay } from 'node:timers/promises';
import { monotonicNowMs } from '@herald/program/clock';
import type { Entry } from './judge.ts';
import type { Handler, Place, Recipe, Send } from './recipes/recipe.ts';
import type { Usage } from './systems.ts';

export type PartyOptions = Usage & { readonly role: 'replica' | 'caller'; readonly place: Place };
export type PartyMessage = Entry | { readonly is: 'ready' };

const tickMs = 50;
const workMs = 10;

const { role, place, recipe: name, tuning } = JSON.parse(process.argv[2] ?? '') as PartyOptions;
const recipe = (await import(`./recipes/${name}.ts`)) as Recipe;
const { host } = place;

function record(message: PartyMessage): void {
  process.send?.(message);
}

const handle: Handler = async (request, response) => {
  record({ is: 'ran', atMs: monotonicNowMs(), host, id: request.url ?? '' });
  await delay(workMs);
  response.end('done');
};

/** A former leader may get no calls from the one caller, so each tick asks whether it would accept one. */
async function startReplica(): Promise<() => void> {
  const accepts = await recipe.serve(place, handle, tuning);
  return () => {
    const atMs = monotonicNowMs();
    if (accepts()) record({ is: 'accepts', atMs, host });
  };
}

async function startCaller(): Promise<() => void> {
  const send = await recipe.connect(place, tuning);
  let count = 0;
  let firstMs: number | undefined;
  // A late tick catches up, because a caller that is busy with retries would otherwise fail fewer calls.
  return () => {
    firstMs ??= monotonicNowMs();
    const due = Math.round((monotonicNowMs() - firstMs) / tickMs);
    while (count <= due) void call(send, `/${process.pid}-${count++}`);
  };
}

async function call(send: Send, id: string): Promise<void> {
  record({ is: 'sent', atMs: monotonicNowMs(), id });
  try {
    const response = await send(id);
    if ((await response.text()) !== 'done') throw new Error(`status ${response.status}`);
    record({ is: 'succeeded', atMs: monotonicNowMs(), id });
  } catch (error) {
    const { code, name } = error as NodeJS.ErrnoException;
    const reason = typeof code === 'string' ? `${name}: ${code}` : String(error);
    record({ is: 'failed', atMs: monotonicNowMs(), id, reason });
  }
}

const tick = await (role === 'replica' ? startReplica() : startCaller());
process.once('message', () => setInterval(tick, tickMs));
record({ is: 'ready' });
