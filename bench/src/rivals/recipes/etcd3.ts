/** The recipe of etcd3's documentation: campaign and observe, and begin again after an error. */
import { Etcd3, type Campaign } from 'etcd3';
import { election, type Handler, type Place } from './recipe.ts';
import { follower, serveWhile } from '#by-hand';

export interface Tuning {
  readonly ttlSeconds?: number;
  readonly callMs?: number;
  readonly grpcOptions?: Record<string, number>;
}

function open({ store }: Place, { ttlSeconds, callMs, grpcOptions = {} }: Tuning) {
  return new Etcd3({
    hosts: store.map((member) => `http://${member}:2379`),
    grpcOptions,
    defaultCallOptions: ({ isStream }) =>
      callMs && !isStream ? { deadline: new Date().getTime() + callMs } : {},
  }).election(election, ttlSeconds);
}

export function serve(place: Place, handle: Handler, tuning: Tuning) {
  const payments = open(place, tuning);
  let current: Campaign | undefined;
  let leads = false;
  let hasResigned = false;

  function enter(): void {
    if (hasResigned) return;
    const campaign = payments.campaign(place.host);
    current = campaign;
    campaign.on('elected', () => (leads ||= campaign === current));
    campaign.on('error', () => {
      if (campaign !== current) return;
      current = undefined;
      leads = false;
      setTimeout(enter, 200);
    });
  }

  async function resign(): Promise<void> {
    hasResigned = true;
    await current?.resign();
  }

  enter();
  return serveWhile(() => leads, resign, handle);
}

export async function connect(place: Place, tuning: Tuning) {
  const payments = open(place, tuning);
  const { follow, send } = await follower();
  const retry = () => setTimeout(observe, 200);

  function observe(): void {
    payments.observe().then((observer) => {
      follow(observer.leader());
      observer.on('change', follow).once('error', retry);
    }, retry);
  }

  observe();
  return send;
}
