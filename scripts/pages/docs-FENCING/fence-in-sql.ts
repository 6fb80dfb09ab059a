import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

// pg's types are a separate package, so the name is hidden from the compiler.
const driver: string = 'pg';
const { default: pg } = await import(driver);
const connect = async () => {
  const client = new pg.Client();
  client.on('error', () => undefined); // its server ends one of them
  await client.connect();
  return client;
};
const [late, next, watching] = [await connect(), await connect(), await connect()];
const read = (file: string) => readFileSync(file, 'utf8').split(';');

const [createBalance, write, takeOver] = read('balance.sql');
await next.query(createBalance);
const setBalance = async (...values: unknown[]) => (await next.query(write, values)).rowCount;
assert.equal(await setBalance('7', 100, 0, 17), 1);
assert.equal(await setBalance('7', 90, 0, 16), 0);
assert.equal(await setBalance('7', 80, 0, 17), 1);
assert.deepEqual((await next.query(takeOver, ['7', 0, 18])).rows, [{ amount: '80' }]);
assert.equal(await setBalance('7', 90, 0, 17), 0);
assert.equal(await setBalance('7', 70, 1, 3), 1);
assert.deepEqual((await next.query(takeOver, ['7', 0, 18])).rows, []);

const [createFence, firstRow, pass, , stillLeads] = read('fence.sql');
await next.query(`${createFence}; CREATE TABLE payment (invoice int, epoch bigint)`);
const isWaiting = async () => {
  const waiting = `SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock'`;
  return (await watching.query(waiting)).rowCount > 0;
};
const payOnce = async (client: typeof next, epoch: number) => {
  const { rowCount } = await client.query('SELECT 1 FROM payment WHERE invoice = 7');
  if (rowCount === 0) await client.query('INSERT INTO payment VALUES (7, $1)', [epoch]);
};
const begin = async (client: typeof next, level: string, epoch: number) => {
  await client.query(`BEGIN ISOLATION LEVEL ${level}`);
  return (await client.query(stillLeads, ['payments', 0, epoch])).rowCount;
};

/** Lists the payers of invoice 7, after the leader of epoch 17 paid it while epoch 18 began. */
async function payers(level: string, isPassedAlone: boolean) {
  await next.query(`TRUNCATE fence, payment; ${firstRow}`);
  await next.query(pass, ['payments', 0, 17]);
  assert.equal(await begin(late, level, 17), 1);
  await payOnce(late, 17);
  const succeed = async (): Promise<void> => {
    try {
      await next.query(`BEGIN ISOLATION LEVEL ${level}`);
      await next.query(pass, ['payments', 0, 18]);
      if (isPassedAlone) {
        await next.query('COMMIT');
        assert.equal(await begin(next, level, 18), 1);
      }
      await payOnce(next, 18);
      await next.query('COMMIT');
    } catch (error) {
      await next.query('ROLLBACK');
      if ((error as { code?: string }).code !== '40001') throw error;
      await succeed();
    }
  };
  const succeeding = succeed();
  while (!(await isWaiting()));
  await late.query('COMMIT');
  await succeeding;
  assert.equal(await begin(late, level, 17), 0, 'its time is over');
  await late.query('ROLLBACK');
  const { rows } = await next.query('SELECT epoch FROM payment ORDER BY epoch');
  return rows.map(({ epoch }: { epoch: string }) => epoch);
}

for (const level of ['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE']) {
  assert.deepEqual(await payers(level, true), ['17'], level);
  const isPaidTwice = level === 'REPEATABLE READ';
  assert.deepEqual(await payers(level, false), isPaidTwice ? ['17', '18'] : ['17'], level);
}

// A new leader's first calls: each raises the fence, and neither waits for the other's transaction.
await next.query(`TRUNCATE fence; ${firstRow}; SET lock_timeout = '10s'`);
assert.equal(await begin(late, 'READ COMMITTED', 18), 0, 'no row before the fence is raised');
await late.query('ROLLBACK');
for (const call of [late, next]) {
  await call.query(pass, ['payments', 0, 18]);
  assert.equal(await begin(call, 'READ COMMITTED', 18), 1);
}
for (const call of [late, next]) await call.query('COMMIT');
assert.equal((await late.query(pass, ['payments', 0, 17])).rowCount, 0, 'it is never lowered');

const [createInvoice, insertInvoice] = read('invoices.sql');
await next.query(createInvoice);
const invoice = ['nightly', '2027-03-01T03:00:00Z', '7', 100];
assert.equal((await next.query(insertInvoice, invoice)).rowCount, 1);
assert.equal((await late.query(insertInvoice, invoice)).rowCount, 0);

await late.query(`SET idle_in_transaction_session_timeout = '100ms'`);
await begin(late, 'READ COMMITTED', 18);
assert.equal((await next.query(pass, ['payments', 0, 19])).rowCount, 1, 'it waits no longer');
await Promise.all([next.end(), watching.end()]);
