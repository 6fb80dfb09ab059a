/**
 * One copy of a service that callers reach by every route, written as the manual advises. Each answer and each event
 * of a stream is its process id.
 */
import { once } from 'node:events';
import { createServer, ServerResponse, type IncomingMessage } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Server, ServerCredentials, type handleUnaryCall } from '@grpc/grpc-js';
import { WebSocketServer } from 'ws';
import { election, payPath } from '../service.ts';
import { grpcElection, type RoutedCopy } from './stage.ts';
import { loadHerald } from '../../packed.ts';

const { createElector, leaderGuard } = await loadHerald();

const callMs = 10;
const eventEveryMs = 50;
/** Calls that a proxy still sends here get a refusal, not a reset. */
const lingerMs = 1_000;

const { id, etcd, host, ports, electorPort, keys } = JSON.parse(
  process.argv[2] ?? '',
) as RoutedCopy;
const pid = String(process.pid);
const elector = await createElector({
  id,
  etcd,
  elections: { [election]: `${host}:${ports.http}`, [grpcElection]: `${host}:${ports.grpc}` },
  listen: `127.0.0.1:${electorPort}`,
  keys: `${keys}/elector`,
  lastWill: true,
});
const candidacy = elector.election(election);
const guard = leaderGuard(elector, election);
const guarded = guard.middleware({ status: 425 });

/** Prints the id of the call, so that the benchmark notices one that runs twice. */
function work(callId: string): Promise<void> {
  console.log(callId);
  return delay(callMs);
}

/** Sends events until the stream closes or a hand-over begins. */
function feed(stream: NodeJS.EventEmitter, send: () => void, goodbye: () => void): void {
  const signal = candidacy.currentLeadership()?.signal;
  if (signal === undefined) return; // the guard ends the stream
  send();
  const timer = setInterval(send, eventEveryMs);
  const leave = (): void => {
    clearInterval(timer);
    goodbye();
  };
  signal.addEventListener('abort', leave);
  stream.once('close', () => {
    clearInterval(timer);
    signal.removeEventListener('abort', leave);
  });
}

function serve({ method, url = '' }: IncomingMessage, response: ServerResponse): void {
  if (method === 'POST') {
    void work(url.slice(1)).then(() => response.end(pid));
    return;
  }
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  const send = () => response.write(`data: ${pid}\n\n`);
  feed(response, send, () => response.end(': goodbye\n\n'));
}

const http = createServer((request, response) => {
  guarded(request, response, () => serve(request, response));
});
const sockets = new WebSocketServer({ noServer: true });
http.on('upgrade', (request, socket, head) => {
  socket.on('error', console.error);
  const response = new ServerResponse(request); // carries the refusal
  response.assignSocket(request.socket);
  guarded(request, response, () => {
    sockets.handleUpgrade(request, socket, head, (opened) => {
      opened.on('error', console.error);
      const send = () => opened.send(pid);
      feed(opened, send, () => opened.close(1012));
    });
  });
});
await once(http.listen(ports.http, host), 'listening');

const grpc = new Server({ interceptors: [leaderGuard(elector, grpcElection).interceptor()] });
const pay: handleUnaryCall<string, string> = ({ request }, answer) => {
  void work(request).then(() => answer(null, pid));
};
grpc.register(payPath, pay, (text: string) => Buffer.from(text), String, 'unary');
await promisify(grpc.bindAsync.bind(grpc))(
  `${host}:${ports.grpc}`,
  ServerCredentials.createInsecure(),
);

const checks = createServer((_request, response) => {
  const leads = guard.check() === undefined;
  if (!leads && candidacy.state === 'leading') response.setHeader('herald-handing-over', 'true');
  response.writeHead(leads ? 200 : 503).end();
});
await once(checks.listen(ports.check, host), 'listening');

process.once('SIGTERM', () => {
  void elector
    .close()
    .then(() => delay(lingerMs))
    .then(() => process.exit());
});
// The next copy must queue behind this one in both elections.
while (!elector.elections.every(({ state }) => state === 'leading' || state === 'waiting'))
  await delay(10);
console.log('ready');
