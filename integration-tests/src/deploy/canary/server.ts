/** `server.js HOST RELEASE` answers with the name of its release, which also selects its fault. */
import { createServer } from 'node:http';

const [host, release] = process.argv.slice(2);
/** Lets HAProxy notice a hand-over before the port closes. */
const lingerMs = 1_000;
let checkCount = 0;

if (release === 'exits') process.exit(1);

const server = createServer(({ url }, response) => {
  if (url === '/hello') checkCount++;
  const fails = release === 'never-passes' || (release === 'passes-once' && checkCount > 1);
  response.writeHead(fails ? 500 : 200).end(release);
}).listen(8080, release === 'on-loopback' ? '127.0.0.1' : host);
process.on('SIGTERM', () => setTimeout(() => server.close(), lingerMs));
