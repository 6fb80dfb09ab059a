/** The service with an elector and a store in memory: no etcd and no PostgreSQL. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { describe, it, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import Fastify from 'fastify';
import { FencedError } from 'herald';
import { createTestElector } from 'herald/testing';
import { addService, type Bank } from './service.ts';
import type { Payment, Store } from './store.ts';

async function start(t: TestContext, given: Partial<Store> & { bank?: Bank } = {}) {
  const payments = new Map<string, Payment>();
  const outbox: Payment[] = [];
  const closedDays: Date[] = [];
  const store: Store = {
    add: async (_, payment) => {
      if (payments.has(payment.id)) return false;
      payments.set(payment.id, payment);
      return true;
    },
    nextUnsent: async () => outbox[0],
    markSent: async () => void outbox.shift(),
    closeDay: async (_, due) => void closedDays.push(due),
    ...given,
  };
  const app = Fastify();
  const service = await addService(app, store, given.bank ?? (async () => {}));
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  const kit = createTestElector({ elections: ['payments'], now: new Date('2027-03-01T12:00Z') });
  t.after(() => Promise.all([kit.elector.close(), app.close()]));
  const pay = async (id: string): Promise<number> => {
    const headers = { 'content-type': 'application/json' };
    const body = JSON.stringify({ id, cents: 100 });
    return (await fetch(`${url}/payments`, { method: 'POST', headers, body })).status;
  };
  const campaign = (): void => void service.campaign(kit.elector);
  return { campaign, closedDays, kit, outbox, pay, payments, url };
}

describe('the payments service', { timeout: 60_000 }, () => {
  it('is live, but refuses calls and is not ready, before it has joined the election', async (t) => {
    const { campaign, pay, url } = await start(t);
    assert.equal(await pay('a'), 421);
    assert.equal((await fetch(`${url}/livez`)).status, 200);
    assert.equal((await fetch(`${url}/readyz`)).status, 503);
    campaign();
    assert.equal((await fetch(`${url}/readyz`)).status, 200);
  });

  it('stores a payment once, and only while it leads', async (t) => {
    const { campaign, kit, pay, payments } = await start(t);
    campaign();
    assert.equal(await pay('early'), 421);
    await kit.grant();
    assert.deepEqual([await pay('a'), await pay('a')], [201, 409]);
    await kit.revoke();
    assert.equal(await pay('late'), 421);
    assert.deepEqual([...payments.keys()], ['a']);
  });

  it('answers 500 if the fence refuses the write, or the database fails', async (t) => {
    const { campaign, kit, pay } = await start(t, {
      add: (_, { id }) => Promise.reject(id === 'fenced' ? new FencedError() : new Error('lost')),
    });
    campaign();
    await kit.grant();
    assert.deepEqual([await pay('fenced'), await pay('lost')], [500, 500]);
  });

  it('finishes a call in progress before it hands over', async (t) => {
    const database = new EventEmitter();
    const { campaign, kit, pay } = await start(t, {
      add: async () => {
        database.emit('asked');
        await once(database, 'answer');
        return true;
      },
    });
    campaign();
    await kit.grant();
    const paying = pay('slow');
    await once(database, 'asked');
    const handingOver = kit.handOver();
    await nextTurn();
    const { state } = kit.elector.election('payments');
    database.emit('answer');
    await handingOver;
    assert.equal(state, 'leading');
    assert.equal(await paying, 201);
  });

  it('finishes one outbox entry in a hand-over, and leaves the next to its successor', async (t) => {
    const bank = new EventEmitter();
    const { campaign, kit, outbox } = await start(t, {
      bank: async () => {
        bank.emit('asked');
        await once(bank, 'answer');
      },
    });
    outbox.push({ id: 'a', cents: 1 }, { id: 'b', cents: 2 });
    campaign();
    await Promise.all([once(bank, 'asked'), kit.grant()]);
    const handingOver = kit.handOver();
    await nextTurn();
    bank.emit('answer');
    await handingOver;
    assert.deepEqual(outbox, [{ id: 'b', cents: 2 }]);
  });

  it('closes the day at three', async (t) => {
    const { campaign, closedDays, kit } = await start(t);
    campaign();
    await kit.grant();
    assert.equal((await kit.runJob())?.result, 'ok');
    assert.deepEqual(closedDays, [new Date('2027-03-02T03:00Z')]);
  });
});
