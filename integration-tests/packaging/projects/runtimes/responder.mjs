/** Serves the same answers with and without `guard.respond`, in Bun or Deno, and prints what a caller gets. */
import { leaderGuard } from 'herald';
import { createTestElector } from 'herald/testing';

const { Bun, Deno } = globalThis;
// Its server would keep it waiting for an event that never comes.
setTimeout(() => process.exit(1), 60_000);
const kit = createTestElector({ elections: ['files'] });
const guard = leaderGuard(kit.elector, 'files');
await kit.grant();

const cancelled = Promise.withResolvers();
const endless = (cancel) =>
  new ReadableStream({ start: (out) => out.enqueue(Buffer.from('data: a\n\n')), cancel });
const answers = {
  text: () => new Response('grüß'),
  empty: () => new Response(null, { status: 204 }),
  json: () => Response.json({ a: 1 }, { status: 201 }),
  bytes: () => new Response(new Uint8Array([0, 255])),
  largeText: () => new Response('ü'.repeat(2e6)),
  largeBytes: () => new Response(new Uint8Array(4e6)),
  events: () => new Response(endless(), { headers: { 'content-type': 'text/event-stream' } }),
  untyped: () => new Response(endless(cancelled.resolve)),
  socket: (request, server) =>
    Bun ? void server.upgrade(request) : Deno.upgradeWebSocket(request).response,
};

function answer(request, server) {
  const [, mode, name] = new URL(request.url).pathname.split('/');
  const work = () => answers[name](request, server);
  return mode === 'plain' ? work() : guard.respond(request, work);
}

const where = { hostname: '127.0.0.1', port: 0 };
const { port } = Bun
  ? Bun.serve({ ...where, fetch: answer, websocket: { message() {} } })
  : Deno.serve({ ...where, onListen() {} }, answer).addr;
const get = (path, init) => fetch(`http://127.0.0.1:${port}/${path}`, init);

async function summaryOf(path) {
  const response = await get(path);
  const [type, length] = ['content-type', 'content-length'].map((name) =>
    response.headers.get(name),
  );
  return { status: response.status, type, length, bytes: (await response.bytes()).length };
}

const differences = [];
for (const name of ['text', 'empty', 'json', 'bytes', 'largeText', 'largeBytes']) {
  const [plain, guarded] = [await summaryOf(`plain/${name}`), await summaryOf(`guarded/${name}`)];
  for (const key in plain) if (plain[key] !== guarded[key]) differences.push(`${name} ${key}`);
}

const warned = new Promise((resolve) => process.once('warning', resolve));
await new Promise((open) => (new WebSocket(`ws://127.0.0.1:${port}/guarded/socket`).onopen = open));
const isWarned = /WebSocket/.test((await warned).message);

const caller = new AbortController();
await get('guarded/untyped', { signal: caller.signal });
const handingOver = kit.handOver();
// Without work in progress, the leadership would have ended by the next turn.
await new Promise((next) => setTimeout(next));
const isAwaited = kit.elector.election('files').state === 'leading';
caller.abort();
await Promise.all([cancelled.promise, handingOver]);
await kit.grant();

const reader = (await get('guarded/events')).body.getReader();
await reader.read();
const reading = reader.read().catch(() => 'aborted');
await kit.handOver();
console.log(JSON.stringify({ differences, isWarned, isAwaited, events: await reading }));
process.exit();
