// A Node service with its own elector. orders.yml adds two replicas of it to the cluster.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createElector, leaderGuard } from 'herald';

const { NAME } = process.env;
// Callers arrive as soon as this replica leads, so the port opens first. Until the guard exists, it refuses like one.
let guarded = (_request, response) => response.writeHead(421).end();
const server = createServer((request, response) => {
  guarded(request, response, () => response.end(`${request.url} taken by ${NAME}\n`));
});
await once(server.listen(8080), 'listening');

const elector = await createElector({
  elections: { orders: `${NAME}:8080` },
  advertise: NAME,
  keys: `/keys/${NAME}`,
  etcd: ['https://etcd-1:2379', 'https://etcd-2:2379', 'https://etcd-3:2379'],
  join: ['published-node:7410', 'node:7410'],
  ttlSeconds: 5,
});
guarded = leaderGuard(elector, 'orders').middleware();
