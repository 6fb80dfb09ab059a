// A small service beside `herald elector`. It imports nothing of Herald, so any language can do the same.
import { createServer, get } from 'node:http';
import { json } from 'node:stream/consumers';

const { NAME, ELECTOR } = process.env;

/** The elector's leadership, or undefined. An elector that does not answer cannot be assumed to lead. */
async function askElector() {
  try {
    const url = `http://${ELECTOR}:9400/leader?election=payments`;
    // This service relies on HERALD_STOP_DELAY, so it asks for no promise of leadingForMs.
    const headers = { 'herald-if-ready': 'true' };
    const response = await new Promise((resolve, reject) => {
      get(url, { headers, signal: AbortSignal.timeout(1_000) }, resolve).on('error', reject);
    });
    const answer = await json(response);
    return response.statusCode === 200 ? answer : undefined;
  } catch (error) {
    console.error(`${ELECTOR} does not answer: ${error.message}`);
    return undefined;
  }
}

const server = createServer(async (request, response) => {
  const leadership = await askElector();
  if (leadership === undefined) {
    // HAProxy repeats the call because of the status, and Herald's client because of the headers.
    response.writeHead(425, { 'herald-reason': 'NOT_LEADER', 'herald-election': 'payments' });
    response.end(`${NAME} does not lead\n`);
    return;
  }
  // Your database goes here. Write lineage and epoch with the payment: see docs/FENCING.md.
  response.end(`${request.url} taken by ${NAME}, epoch ${leadership.epoch}\n`);
}).listen(8080);

process.once('SIGTERM', () => server.close(() => process.exit()));
