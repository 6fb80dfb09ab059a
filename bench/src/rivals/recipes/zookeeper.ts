/** Ephemeral sequential nodes. As with Curator's LeaderLatch, a disconnected replica does not lead. */
import { loadClient, type ZooKeeper } from './clients.ts';
import { election, type Handler, type Place } from './recipe.ts';
import { follower, serveWhile } from '#by-hand';

export interface Tuning {
  readonly sessionTimeout?: number;
  readonly spinDelay?: number;
}

type OnQueue = (queue: readonly string[], client: ZooKeeper) => void;

const zookeeper = await loadClient('node-zookeeper-client');
const folder = `/elections/${election}`;
const bySequence = (a: string, b: string) => Number(a.slice(-10)) - Number(b.slice(-10));

function open({ store }: Place, tuning: Tuning, onQueue: OnQueue, onLost?: () => void) {
  let heardMs: number | undefined;
  let client = openSession();

  function read(): void {
    client.getChildren(folder, read, (error, queue) => {
      if (!error) onQueue(queue.sort(bySequence), client);
      else if (error.name === 'NO_NODE') client.mkdirp(folder, read);
    });
  }

  function lose(): void {
    heardMs = undefined;
    onLost?.();
  }

  function openSession(): ZooKeeper {
    const session = zookeeper.createClient(store.map((member) => `${member}:2181`).join(), tuning);
    session.on('connected', () => (heardMs = performance.now())).on('connected', read);
    session.on('disconnected', lose).on('expired', lose);
    session.once('expired', () => (client = openSession())).connect();
    return session;
  }

  // The Java client leaves a server that is silent for two thirds of the session, but this one does not.
  const thirdMs = client.getSessionTimeout() / 3;
  setInterval(() => {
    if (heardMs) client.exists('/', (error) => (heardMs = error ? heardMs : performance.now()));
  }, thirdMs);
  setInterval(() => {
    if (heardMs && performance.now() - heardMs > 2 * thirdMs)
      client.connectionManager.socket.destroy();
  }, thirdMs / 5);
  return () => client.close();
}

export function serve(place: Place, handle: Handler, tuning: Tuning) {
  let leads = false;
  let entering: ZooKeeper | undefined;
  const onQueue: OnQueue = (queue, client) => {
    const prefix = `${place.host}_${client.getSessionId().toString('hex')}_`;
    const position = queue.findIndex((node) => node.startsWith(prefix));
    leads = position === 0;
    if (position >= 0 || entering === client) return;
    entering = client;
    const mode = zookeeper.CreateMode.EPHEMERAL_SEQUENTIAL;
    client.create(`${folder}/${prefix}`, mode, () => (entering = undefined));
  };
  const close = open(place, tuning, onQueue, () => (leads = false));
  return serveWhile(() => leads, close, handle);
}

export async function connect(place: Place, tuning: Tuning) {
  const { follow, send } = await follower();
  open(place, tuning, ([first]) => follow(first?.split('_')[0]));
  return send;
}
