/** A replica of the service `invoices`, with an embedded elector. It answers with its id, and logs each request. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { patienceMs, portOf } from '@herald/testbed';
import { createElector, leaderGuard } from 'herald';

const [id = '', endpoints = '', ...join] = process.argv.slice(2);
const log = (msg: string, path?: string): boolean =>
  process.stdout.write(`${JSON.stringify({ level: 30, msg, path })}\n`);

const server = createServer();
await once(server.listen(0, '127.0.0.1'), 'listening');
const elector = await createElector({
  id,
  elections: { invoices: `127.0.0.1:${portOf(server)}` },
  etcd: { endpoints, waitMs: patienceMs },
  join,
  listen: '127.0.0.1:0',
  ttlSeconds: 4,
  insecure: true,
});
const guard = leaderGuard(elector, 'invoices').middleware();
server.on('request', (request, response) => {
  log('arrived', request.url);
  guard(request, response, () => response.end(id));
});
log('ready');
