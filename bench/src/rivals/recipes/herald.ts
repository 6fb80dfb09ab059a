/** Each role imports only its own library, because its memory is measured. */
import { createServer } from 'node:http';
import type { ElectorOptions } from '@herald/elector';
import { loadHeraldClient, loadHerald } from '../../packed.ts';
import { election, port, post, timeoutMs, type Handler, type Place } from './recipe.ts';

export interface Tuning {
  readonly elector?: Pick<ElectorOptions, 'lastWill' | 'surviveOutageMs' | 'ttlSeconds'>;
  readonly call?: { readonly verify?: boolean };
}

export async function serve(place: Place, handle: Handler, tuning: Tuning) {
  const { createElector, leaderGuard } = await loadHerald();
  const server = createServer().listen(port);
  const elector = await createElector({
    elections: { [election]: `${place.host}:${port}` },
    id: place.host,
    listen: `${place.host}:7400`,
    join: place.replicas.map((replica) => `${replica}:7400`),
    etcd: place.store.map((member) => `http://${member}:2379`),
    keys: `${place.keys}/elector`,
    ...tuning.elector,
  });
  const guarded = leaderGuard(elector, election).middleware();
  server.on('request', (request, response) => {
    guarded(request, response, () => void handle(request, response));
  });
  return () => elector.election(election).isLeader();
}

export async function connect({ replicas, keys }: Place, tuning: Tuning) {
  const { createClient } = await loadHeraldClient();
  const seeds = replicas.map((replica) => `${replica}:7400`);
  const client = createClient({ seeds, election, keys: `${keys}/client`, timeoutMs });
  return (path: string) => client.fetch(path, { ...post, ...tuning.call });
}
