/**
 * One copy of an HTTP service that answers with its id and logs each call that it runs. A call to `/slow` lasts until
 * SIGUSR2, and `/stream` never ends.
 *
 *   http-copy ID                      under `herald run`
 *   http-copy ID ETCD HOST ELECTION   with an elector and a guard of its own
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { createElector, leaderGuard } from '@herald/elector';
import { beginStream, checkPort, servicePort } from './haproxy.ts';

const [id = '', etcd, host, election = ''] = process.argv.slice(2);
const workMs = 30;
/** As the manual advises: calls that are still on their way get a refusal, not a reset. */
const lingerMs = 1_000;

function log(msg: string, fields: object = {}): void {
  console.log(JSON.stringify({ msg, ...fields }));
}

async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { url: path } = request;
  if (path === '/stream') {
    beginStream(request, response);
    return;
  }
  const work =
    path === '/slow' ? new Promise((resolve) => process.once('SIGUSR2', resolve)) : delay(workMs);
  log('call began', { path, pid: process.pid });
  await Promise.all([text(request), work]);
  response.end(id);
}

const server = createServer({ keepAliveTimeout: 0 });
if (etcd === undefined) {
  server.on('request', (request, response) => void serve(request, response));
  process.once('SIGTERM', () => server.close());
} else {
  const elector = await createElector({
    insecure: true,
    id,
    etcd,
    listen: `${host}:7400`,
    ttlSeconds: 60,
    elections: [{ name: election, address: `${host}:${servicePort}` }],
  });
  const guard = leaderGuard(elector, election);
  const admit = guard.middleware({ status: 425 });
  server.on('request', (request, response) => {
    admit(request, response, () => void serve(request, response));
  });
  createServer((_request, response) => {
    response.writeHead(guard.check() === undefined ? 200 : 503).end();
  })
    .listen(checkPort)
    .unref();
  process.once('SIGTERM', () => {
    void elector.close().then(() => setTimeout(() => server.close(), lingerMs));
  });
}
server.listen(servicePort, () => log('serving'));
