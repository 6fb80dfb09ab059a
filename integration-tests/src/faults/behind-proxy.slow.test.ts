/** The rows of the fault matrix that concern leases and etcd, with electors that reach etcd only through its proxy. */
import { makeRows } from './make-rows.ts';
import { etcdRows } from './rows/etcd.ts';
import { leaderRows } from './rows/leader.ts';

// No row with a password can pass, because the proxy renews leases without the caller's token (docs/ETCD.md).
for (const kind of ['usual', 'small-etcd'] as const) {
  const rows = [...leaderRows, ...etcdRows].filter(({ on = 'usual' }) => on === kind);
  const title = `P1, P2, P5, P6, P8: the fault matrix behind etcd grpc-proxy (${kind})`;
  makeRows(title, rows, { kind, isBehindProxy: true });
}
