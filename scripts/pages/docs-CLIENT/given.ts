import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createTestTier } from 'herald/client/testing';

export const tier = createTestTier({ election: 'payments' });
export const client = tier.createClient();
export const order = { id: '7' };

/** Two services, of which the first refuses the work, since the second leads by then. */
const serve = async (answer: Parameters<typeof createServer>[1]) => {
  const server = createServer(answer).listen(0, '127.0.0.1').unref();
  await new Promise((resolve) => server.once('listening', resolve));
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
};
const next = await serve((request, response) => {
  response.end(`receipt of epoch ${request.headers['herald-epoch']}`);
});
let epoch: bigint | undefined;
const former = await serve((_request, response) => {
  // Only once, because the standard `fetch` sends a request again after a 421.
  epoch ??= tier.elect({ address: next, id: 'next' });
  response.writeHead(421).end();
});
tier.elect({ address: former, id: 'former' });
