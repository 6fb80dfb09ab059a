// A Node service with its own elector. orders.yml adds two replicas of it to the cluster.
import { createServer } from 'node:http';
import { createElector, leaderGuard } from 'herald';

const { NAME } = process.env;
const elector = await createElector({
  elections: { orders: `${NAME}:8080` },
  advertise: NAME,
  keys: `/keys/${NAME}`,
  etcd: ['https://etcd-1:2379', 'https://etcd-2:2379', 'https://etcd-3:2379'],
  join: ['published-node:7410', 'node:7410'],
  ttlSeconds: 5,
});
const guarded = leaderGuard(elector, 'orders').middleware();

createServer((request, response) => {
  guarded(request, response, () => response.end(`${request.url} taken by ${NAME}\n`));
}).listen(8080);
