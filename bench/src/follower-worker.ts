/** A process that follows the leader many times, or in every way, and notes what each follower would tell its user. */
import { setTimeout as delay } from 'node:timers/promises';
import { createClient } from '@herald/client';
import type { Client } from '@herald/client';
import { parseAddress, parseClusterName, parseNodeId, pickSome } from '@herald/core';
import { addNodeRoutes, createGossipNode } from '@herald/gossip-node';
import { labNames, readKeys } from '@herald/lab';
import { monotonicNowMs } from '@herald/program/clock';
import { startOperationsServer } from '@herald/program/http';
import { createLogger } from '@herald/program/log';
import { dialThrough, eventually, serveWorker } from '@herald/testbed';
import { atLastHost, observeElection, watchKeys } from './etcd-ways.ts';
import type { EtcdTarget, Tell } from './etcd-ways.ts';
import { allWays } from './ways.ts';
import type { Way } from './ways.ts';

/** From this moment on, until the next statement, a user was told this. */
export interface Statement {
  /** On the machine's monotonic clock. */
  readonly atMs: number;
  /** Undefined: "I do not know", or "nobody leads". */
  readonly leaderId: string | undefined;
}

/** Whom followers ask. */
export interface FollowedCluster {
  readonly etcd: EtcdTarget;
  /** Nodes that clients of Herald are given. */
  readonly nodes?: readonly string[];
  /** The key folders of their cluster. */
  readonly keys?: string | undefined;
}

/** Where a machine has its own node of Herald. */
export interface ObserverPlace {
  /** All that it dials goes through this line of a switchboard. */
  readonly linePort: number;
  readonly port: number;
  /** Where others reach its node: something stands between that can be cut. */
  readonly advertise: string;
  readonly httpPort: number;
}

const { cluster, election, host } = labNames;
/** As many as a program is usually given. */
const seedsOfClient = 3;
const askEveryMs = 20;
/** An answer that takes longer leaves the user without one. */
const promptMs = 50;

/** Shorter than a call to a worker may take, so that the error names the cause. */
const firstAnswerLimits = { timeoutMs: 50_000 };

const followers: { readonly way: Way; readonly statements: Statement[] }[] = [];
let ownNodeUrl = '';

const follow: Readonly<Record<Way, (target: FollowedCluster, tell: Tell) => Promise<void>>> = {
  'plain-watch': ({ etcd }, tell) => watchKeys(etcd, false, tell),
  'careful-watch': ({ etcd }, tell) => watchKeys(etcd, true, tell),
  'election-observe': ({ etcd }, tell) => observeElection(etcd, tell),
  'herald-node': (_, tell) => keepAsking(tell, askOwnNode),
  'herald-get-leader': (target, tell) => {
    const client = open(target);
    return keepAsking(tell, async () => (await client.getLeader()).leaderId);
  },
  'herald-watch-leader': async (target, tell) => {
    for await (const update of open(target).watchLeader({ onTrouble: () => undefined }))
      tell(update.status === 'current' ? update.leaderId : undefined);
  },
};

/** Resolves when etcd has confirmed its watch. Herald's clients are on their way by then. */
async function begin(way: Way, target: FollowedCluster): Promise<void> {
  const statements: Statement[] = [];
  followers.push({ way, statements });
  const following = follow[way](target, (leaderId) => {
    const last = statements.at(-1);
    if (last === undefined || last.leaderId !== leaderId)
      statements.push({ atMs: monotonicNowMs(), leaderId });
  });
  if (!way.startsWith('herald-')) await following;
}

function open({ keys, nodes = [] }: FollowedCluster): Client {
  const seeds = pickSome(nodes, seedsOfClient, Math.random);
  // Each reads its own, so that no client profits from the checks of another.
  return createClient({ seeds, election, ...(readKeys(keys, 'client') ?? { insecure: true }) });
}

async function keepAsking(tell: Tell, ask: () => Promise<string | undefined>): Promise<never> {
  for (;;) {
    const late = setTimeout(tell, promptMs);
    const leaderId = await ask().catch(() => undefined);
    clearTimeout(late);
    tell(leaderId);
    await delay(askEveryMs);
  }
}

/** 200 means a leader that can still lead. */
async function askOwnNode(): Promise<string | undefined> {
  const response = await fetch(`${ownNodeUrl}/v1/elections/${election}/leader`);
  const { leader } = (await response.json()) as { readonly leader?: { readonly id: string } };
  return response.ok ? leader?.id : undefined;
}

async function startNode(
  { port, advertise, httpPort }: ObserverPlace,
  { keys, nodes: seeds = [] }: FollowedCluster,
) {
  const own = readKeys(keys, 'node');
  const logger = createLogger({ name: 'observer', level: 'fatal' });
  const { member } = await createGossipNode({
    cluster: parseClusterName(cluster),
    nodeId: parseNodeId('observer'),
    listen: { host, port },
    advertise: parseAddress(advertise),
    seeds: seeds.map((seed) => parseAddress(seed)),
    ...(own && { tls: own.tls, trust: own.trustedKeys }),
    logger,
  });
  const { url } = await startOperationsServer({
    listen: { host, port: httpPort },
    logger,
    register: (routes) => {
      addNodeRoutes(routes, member);
    },
  });
  ownNodeUrl = url;
}

const functions = {
  /** Resolves when each has its watch. A client of Herald shows that only by its first answer. */
  follow: async (way: Way, count: number, target: FollowedCluster) => {
    await Promise.all(Array.from({ length: count }, () => begin(way, target)));
    const begun = followers.slice(-count);
    const haveAnswers = (): boolean => begun.every(({ statements }) => statements.length > 0);
    await eventually(`${count} new followers to get an answer`, haveAnswers, firstAnswerLimits);
  },
  /** Follows in every way at once, as a machine of its own does. */
  observe: async (place: ObserverPlace, target: FollowedCluster) => {
    dialThrough(place.linePort);
    await startNode(place, target);
    await atLastHost(() => Promise.all(allWays.map((way) => begin(way, target))));
  },
  /** Since when each names this leader; undefined while one does not. */
  sinceWhen: (leaderId: string) => {
    const last = followers.flatMap(({ statements }) => statements.at(-1) ?? []);
    const isNamed =
      last.length === followers.length && last.every((each) => each.leaderId === leaderId);
    return isNamed ? last.map(({ atMs }) => atMs) : undefined;
  },
  countNaming: (leaderId: string) =>
    followers.filter(({ statements }) => statements.at(-1)?.leaderId === leaderId).length,
  followers: () => followers,
};

export type FollowerWorker = typeof functions;

serveWorker(functions);
