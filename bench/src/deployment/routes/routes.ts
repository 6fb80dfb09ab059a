/** The routes to the leader that the manual offers, and what each must achieve. */
import { clientOf, paid, stubOf, type Front } from '../fronts.ts';
import type { EventName } from './events.ts';
import type { Goal } from './outage.ts';
import { haproxy, posts, shipped, through, type Proxies } from './proxies.ts';
import { grpcElection, type Stage } from './stage.ts';
import { reconnectMs, serverSentEvents, webSocket } from './streams.ts';
import { xdsClient } from './xds.ts';

export interface Route {
  readonly name: string;
  readonly open: (stage: Stage, proxies: Proxies) => Front | Promise<Front>;
  /** Beyond these, every route must reach the successor after every event. */
  readonly goals?: Readonly<Partial<Record<EventName, Goal>>>;
  readonly isStream?: true;
}

const handOverMsMax = 500;

async function clientFetch({ copies }: Stage): Promise<Front> {
  const client = await clientOf(copies);
  return {
    pay: async (id) => await paid(await client.fetch(`/${id}`, { method: 'POST' })),
    close: () => client.close(),
  };
}

async function grpcStub({ copies }: Stage): Promise<Front> {
  return await stubOf(await clientOf(copies, grpcElection));
}

const haproxyHttp = haproxy('haproxy-http.cfg');
const zeroDowntime = { planned: { failsNoCall: true } };
/** The stream must close within 5 s, and the outage also includes the caller's pause. */
const leavesFrozenLeader = { freeze: { outageMsMax: 5_000 + reconnectMs } };

export const routes: readonly Route[] = [
  { name: '`client.fetch`', open: clientFetch, goals: zeroDowntime },
  { name: 'gRPC stub', open: grpcStub, goals: zeroDowntime },
  { name: 'xDS', open: xdsClient },
  { name: 'HAProxy, HTTP', open: through(haproxyHttp, posts), goals: zeroDowntime },
  { name: 'HAProxy, TCP', open: through(haproxy('haproxy.cfg'), posts) },
  { name: 'Caddy', open: through(shipped('caddy'), posts) },
  { name: 'Traefik', open: through(shipped('traefik'), posts) },
  {
    name: 'nginx, by DNS',
    open: through(shipped('nginx'), posts),
    // nginx keeps a TTL of 1 s for up to 2 s, which begin only when the hand-over is done.
    goals: { planned: { outageMsMax: 2_000 + handOverMsMax } },
  },
  {
    name: 'WebSocket',
    open: through(haproxyHttp, webSocket),
    goals: leavesFrozenLeader,
    isStream: true,
  },
  {
    name: 'server-sent events',
    open: through(haproxyHttp, serverSentEvents),
    goals: leavesFrozenLeader,
    isStream: true,
  },
];
