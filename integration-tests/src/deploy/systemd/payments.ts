/**
 * The service on each machine. It answers with its host name, and notes its starts and signals in
 * `/var/lib/herald/notes`. After SIGTERM it refuses calls with 425 while it finishes its work, which takes a second
 * unless `/finish-in/MS` was called.
 */
import { appendFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { hostname } from 'node:os';

let finishMs = 1_000;
let isStopping = false;

function note(word: string): void {
  appendFileSync('/var/lib/herald/notes', `${word}\n`);
}

function stop(signal: string): void {
  note(signal);
  isStopping = true;
  setTimeout(() => {
    note('finished');
    process.exit(0);
  }, finishMs);
}
process.on('SIGTERM', stop).on('SIGQUIT', stop);

createServer(({ url = '' }, response) => {
  if (url === '/panic') response.once('close', () => process.exit(2));
  if (url.startsWith('/finish-in/')) finishMs = Number(url.slice('/finish-in/'.length));
  response.writeHead(isStopping ? 425 : 200).end(hostname());
}).listen(8080, () => {
  note('started');
});
