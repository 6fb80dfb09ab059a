/** The routes, the outbox and the job. It opens no connection itself, so tests need no etcd or database. */
import { setTimeout as pause } from 'node:timers/promises';
import websocket from '@fastify/websocket';
import type { FastifyInstance, preHandlerHookHandler } from 'fastify';
import { leaderGuard, type Elector } from 'herald';
import { register } from '@prometheus-io/client';
import type { Payment, Store } from './store.ts';

export type Bank = (payment: Payment) => Promise<void>;

const body = {
  type: 'object',
  required: ['id', 'cents'],
  properties: {
    id: { type: 'string', pattern: '^[\\w-]{1,64}$' },
    cents: { type: 'integer', minimum: 1, maximum: 1e9 },
  },
};

/** Adds the routes. They refuse calls until `campaign` gets the elector, so the server can listen first. */
export async function addService(app: FastifyInstance, store: Store, sendToBank: Bank) {
  const guard = leaderGuard('payments');
  let isReady = (): boolean => false;

  await app.register(websocket);
  const quiet = { logLevel: 'warn' } as const; // probes would fill the log
  app.get('/livez', quiet, (_, reply) => reply.send());
  app.get('/readyz', quiet, (_, reply) => reply.code(isReady() ? 200 : 503).send());
  app.get('/metrics', async (_, reply) =>
    reply.type(register.contentType).send(await register.metrics()),
  );
  // The guard closes these connections when the leadership ends.
  const guarded = guard.middleware();
  const preHandler: preHandlerHookHandler = ({ raw }, reply, next) => guarded(raw, reply.raw, next);
  app.get('/feed', { websocket: true, preHandler }, () => undefined);

  // A standby answers 421, and Herald's client retries the call at the leader. If the store throws FencedError, the
  // caller learns that the outcome is unknown. It may send the payment again, because its id is stored only once.
  app.post<{ Body: Payment }>('/payments', { schema: { body } }, ({ body: { id, cents } }, reply) =>
    guard.respond(reply, async ({ token }) => {
      if (!(await store.add(token, { id, cents }))) return reply.code(409).send();
      for (const socket of app.websocketServer.clients) socket.send(JSON.stringify({ id, cents }));
      return reply.code(201).send();
    }),
  );

  /** Does the leader's work whenever `elector` leads. Resolves when the elector closes. */
  async function campaign(elector: Elector): Promise<void> {
    const election = elector.election('payments');
    guard.attach(elector);
    // It stays ready in an outage of etcd or the database. Kubernetes would give a stalled release to all unready pods.
    let hasJoined = false;
    isReady = () => (hasJoined ||= election.state === 'leading' || election.state === 'waiting');
    election.schedule('0 3 * * *', ({ token, due }) => store.closeDay(token, due), { retry: true });

    for await (const { isLeader, signal, token } of election.leadership()) {
      const rest = (ms: number) => pause(ms, undefined, { signal }).catch(() => undefined);
      while (isLeader()) {
        try {
          const payment = await store.nextUnsent(token);
          if (payment === undefined) {
            await rest(200);
            continue;
          }
          await sendToBank(payment); // without `signal`, because a hand-over waits for it
          await store.markSent(token, payment.id);
        } catch (error) {
          app.log.error(error, 'the outbox is stuck, and is tried again');
          await rest(1_000);
        }
      }
    }
  }

  return { campaign };
}
