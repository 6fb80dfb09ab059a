/** As `herald.ts`, over gRPC. Recipes share no code, because their lines are counted. */
import { Client, credentials, Server } from '@grpc/grpc-js';
import { listen, pay, serverOptions } from './grpc.ts';
import type { Tuning } from './herald.ts';
import { election, port, timeoutMs, type Handler, type Place } from './recipe.ts';
import { loadHeraldClient, loadHeraldGrpc, loadHerald } from '../../packed.ts';

const { createClient } = await loadHeraldClient();
const { leaderChannel } = await loadHeraldGrpc();
const { createElector, leaderGuard } = await loadHerald();

const membersOf = ({ replicas }: Place) => replicas.map((replica) => `${replica}:7400`);

export async function serve(place: Place, handle: Handler, tuning: Tuning) {
  const { host, keys, store } = place;
  const elector = await createElector({
    ...{ elections: { [election]: `${host}:${port}` }, id: host, keys: `${keys}/elector` },
    ...{ listen: `${host}:7400`, join: membersOf(place) },
    etcd: store.map((member) => `http://${member}:2379`),
    ...tuning.elector,
  });
  const server = new Server({
    ...serverOptions,
    interceptors: [leaderGuard(elector, election).interceptor()],
  });
  listen(server, ({ request: url }, answer) => {
    void handle({ url }, { end: (text) => answer(null, text) });
  });
  return () => elector.election(election).isLeader();
}

export function connect(place: Place, tuning: Tuning) {
  const keys = `${place.keys}/client`;
  const client = createClient({ seeds: membersOf(place), election, keys, timeoutMs });
  const { target, options } = leaderChannel(client, tuning.call);
  const stub = new Client(target, credentials.createInsecure(), options);
  return Promise.resolve((path: string) => pay(stub, path, new Date().getTime() + timeoutMs));
}
