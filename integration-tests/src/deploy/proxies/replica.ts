/**
 * One replica of a service that logs each call that it runs, and each answer before it sends it. The caller's query
 * says how to answer (`Wishes`). No answer has the status 200, which is what a proxy sends if it has lost the real one.
 *
 *   replica library NAME HOST OPTIONS   with an elector and a guard of its own. It serves `/leader` itself
 *   replica sidecar NAME HOST beside `herald elector`. At SIGTERM it closes its port, and finishes its answers
 *   replica run NAME HOST               under `herald run`. It answers 404 in its first seconds
 */
import { EventEmitter, once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises';
import type { ElectorOptions, LeaderGuard } from '@herald/elector';
import { checkPort, servicePort, webSocketAccept } from '../haproxy.ts';
import type { Answer, Order, Shape, Wishes } from './calls.ts';

const [form, name = '', host = '', options = '{}'] = process.argv.slice(2);
const startingMs = form === 'run' ? 3_000 : 0;
const slowMs = 300;
const sliceMs = 60;

const orders = new EventEmitter();
const released = once(orders, 'release');
process.on('message', ({ order }: { readonly order: Order }) => orders.emit(order));
process.channel?.unref();

const refused = new Set<string>();
let isStarting = true;
setTimeout(() => (isStarting = false), startingMs);

function log(msg: string, fields: object = {}): void {
  console.log(JSON.stringify({ msg, ...fields }));
}

function wishesOf({ url = '' }: IncomingMessage): Wishes {
  return JSON.parse(new URL(url, 'http://replica').searchParams.get('wishes') ?? '{}') as Wishes;
}

async function send(
  response: ServerResponse,
  sent: { readonly id: string | undefined; readonly status: number; readonly body: string },
  shape: Shape = 'length',
): Promise<void> {
  const { body, status } = sent;
  if (shape === 'held-head') await released;
  log('sent', sent);
  const length = shape.endsWith('length') && { 'content-length': body.length };
  response.writeHead(status, { 'x-replica': name, ...length }).write(body.slice(0, 5));
  if (shape === 'held-length' || shape === 'held-chunks') await released;
  if (shape.startsWith('slow')) await delay(slowMs);
  response.end(body.slice(5));
}

async function run(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const wishes = wishesOf(request);
  const {
    id,
    answer: shape,
    headerBytes = 0,
    readsAfterMs = 0,
    status = 201,
    takesMs = 0,
  } = wishes;
  const { headers, socket } = request;
  if (headers.accept === 'text/event-stream') {
    response.writeHead(200, { 'content-type': headers.accept });
    stream(response, wishes, (text) => `data: ${text}\n\n`);
    return;
  }
  log('ran', { id });
  await delay(readsAfterMs);
  const { length: bodyBytes } = await buffer(request);
  await delay(takesMs);
  const answer: Answer = {
    replica: name,
    id,
    port: socket.localPort,
    bodyBytes,
    cookieBytes: headers.cookie?.length,
    forwardedFor: headers['x-forwarded-for']?.toString(),
  };
  if (headerBytes > 0) response.setHeader('set-cookie', 'a='.padEnd(headerBytes, 'x'));
  await send(response, { id, status, body: JSON.stringify(answer) }, shape);
}

function stream(
  to: Duplex | ServerResponse,
  { everyMs = 100 }: Wishes,
  frame: (text: string) => string,
): void {
  to.on('error', () => undefined); // a reset is one way to end it
  to.write(frame(name));
  const ticking = setInterval(() => to.write(frame('tick')), everyMs);
  to.on('close', () => clearInterval(ticking));
  void released.then(() => {
    clearInterval(ticking);
    to.end(frame('goodbye'));
  });
}

async function openGuard(): Promise<LeaderGuard> {
  const { createElector, leaderGuard } = await import('@herald/elector');
  const elector = await createElector(JSON.parse(options) as ElectorOptions);
  const guard = leaderGuard(elector, 'payments');
  const candidacy = elector.election('payments');
  createServer((_request, response) => {
    if (guard.check() === undefined) response.writeHead(200);
    else response.writeHead(503, candidacy.state === 'leading' ? { 'herald-handing-over': 1 } : {});
    response.end();
  }).listen(checkPort, host);
  orders.on('step-down', () => void candidacy.stepDown({ graceful: true }));
  return guard;
}

const guard = form === 'library' ? await openGuard() : undefined;
const admit = guard?.middleware({ status: 425 });

function serve(request: IncomingMessage, response: ServerResponse): void {
  const { id, isRefusedOnce = false, refusal } = wishesOf(request);
  const fail = (): void => void response.destroy();
  if (isStarting) {
    send(response, { id, status: 404, body: `${name} is starting` }).catch(fail);
  } else if (guard?.check() !== undefined || (isRefusedOnce && !refused.has(String(id)))) {
    refused.add(String(id));
    send(response, { id, status: 425, body: `${name} refuses ${id}` }, refusal).catch(fail);
  } else if (wishesOf(request).isReset === true) {
    log('ran', { id });
    request.socket.resetAndDestroy();
  } else if (admit === undefined) run(request, response).catch(fail);
  else admit(request, response, () => void run(request, response).catch(fail));
}

// A reloaded proxy sends its calls to the second port.
const servers = [servicePort, servicePort + 1].map((port) =>
  createServer({ requestTimeout: 0 }, serve)
    .on('upgrade', (request: IncomingMessage, socket: Duplex) => {
      const head = `connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-accept: ${webSocketAccept}`;
      socket.write(`HTTP/1.1 101 Switching Protocols\r\n${head}\r\n\r\n`);
      stream(socket, wishesOf(request), (text) => `${text}\n`);
    })
    .listen(port, host),
);
if (form === 'sidecar') process.once('SIGTERM', () => servers.map((server) => server.close()));
await Promise.all(servers.map((server) => once(server, 'listening')));
log('serving');

async function workInSlices(): Promise<never> {
  for (;;) {
    // This blocks the thread as computing would, but takes no core from the proxies.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, sliceMs);
    await nextTurn();
  }
}
orders.once('work-in-slices', () => void workInSlices());
