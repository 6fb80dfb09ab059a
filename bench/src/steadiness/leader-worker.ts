/** Leaders of Herald and of `etcd3` in one process, each alone in its election. They print the lines of `outcomes.ts`. */
import { once } from 'node:events';
import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises';
import { Etcd3 } from 'etcd3';
import { messageOf } from '@herald/core';
import { createElector } from '@herald/elector';
import { serveWorker, type EtcdUser } from '@herald/testbed';
import type { Outcome } from './outcomes.ts';

/** What a production etcd asks of its clients. */
export interface Access {
  readonly user: EtcdUser;
  /** As PEM text. */
  readonly tls: Readonly<Record<'ca' | 'cert' | 'key', string>>;
}

interface Plan {
  readonly endpoints: string[];
  readonly access: Access | undefined;
  readonly ttlSeconds: number;
  readonly name: string;
  readonly report: (what: Outcome) => void;
}

async function herald({ access, endpoints, name, report, ttlSeconds }: Plan): Promise<void> {
  const options = {
    insecure: true,
    handleSignals: false,
    listen: '127.0.0.1:0',
    id: name,
  } as const;
  const elector = await createElector({
    ...options,
    etcd: { endpoints, ...access },
    elections: [name],
    ttlSeconds,
  });
  for await (const { signal } of elector.election(name).leadership()) {
    report('leads');
    await once(signal, 'abort');
    report(/no longer knows|key is gone/.test(messageOf(signal.reason)) ? 'revoked' : 'lost');
  }
}

/** The election of `etcd3` leads for as long as it has such a lease. */
async function etcd3({ endpoints, name, report, ttlSeconds }: Plan): Promise<void> {
  const lease = new Etcd3({ hosts: endpoints }).lease(ttlSeconds);
  let pending: number[] = [];
  let deadline: NodeJS.Timeout | undefined;
  lease.on('keepaliveEstablished', () => (pending = []));
  lease.on('keepaliveFired', () => pending.push(performance.now()));
  lease.on('keepaliveSucceeded', () => {
    const ageMs = performance.now() - (pending.shift() ?? performance.now());
    clearTimeout(deadline);
    deadline = setTimeout(report, 900 * ttlSeconds - ageMs, 'late');
  });
  lease.on('lost', () => report('lost'));
  await lease.put(name).value('leader');
  report('leads');
}

const functions = {
  lead: (endpoints: string[], ttls: readonly number[], access?: Access): void => {
    const kinds = access ? { production: herald } : { herald, etcd3 };
    for (const [kind, lead] of Object.entries(kinds)) {
      for (const [index, ttlSeconds] of ttls.entries()) {
        const report = (what: Outcome): void =>
          void process.stdout.write(`${kind} ${ttlSeconds} ${index} ${what}\n`);
        // An event finds each leader at another point between two renewals.
        void delay((Math.random() * ttlSeconds * 1_000) / 3).then(() =>
          lead({ access, endpoints, name: `${kind}-${index}`, report, ttlSeconds }),
        );
      }
    }
  },
  /** Blocks the event loop as computing does, but leaves the processor to etcd. */
  work: async (pieceMs: number, forMs: number): Promise<void> => {
    for (let doneMs = 0; doneMs < forMs; doneMs += pieceMs) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pieceMs);
      await nextTurn();
    }
  },
};

export type LeaderWorker = typeof functions;

serveWorker(functions);
