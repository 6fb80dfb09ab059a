/**
 * The service beside each elector, as docs/PROXIES.md asks for it. It runs in a pod as the text of `node --eval`, so it
 * imports nothing but Node.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { hostname } from 'node:os';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';

const workMs = 30;
/** Calls that are still on their way after a hand-over get a refusal, not a reset. */
const lingerMs = 1_000;

async function leads(): Promise<boolean> {
  try {
    const answer = await fetch('http://127.0.0.1:9400/leader');
    await answer.arrayBuffer();
    return answer.ok;
  } catch {
    return false; // the elector has not started yet, or has ended
  }
}

async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
  await text(request);
  if (request.url === '/healthz') {
    response.end();
    return;
  }
  const isLeader = await leads();
  if (isLeader) await delay(workMs);
  response.writeHead(isLeader ? 200 : 425).end(hostname());
}

async function stop(): Promise<void> {
  while (await leads()) await delay(100);
  await delay(lingerMs);
  server.close(() => process.exit());
}

const server = createServer((request, response) => {
  serve(request, response).catch(() => response.destroy()); // its caller has gone
}).listen(8080);
process.once('SIGTERM', () => void stop());
