import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';

// pg's types are a separate package, so the name is hidden from the compiler.
const driver: string = 'pg';
const { default: pg } = await import(driver);
const connect = async (options = {}) => {
  const client = new pg.Client(options);
  client.on('error', () => undefined); // its server ends some of them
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

const [pass, , setTimeLimit, stillLeads] = read('fence.sql');
const [, firstRow] = read('fence-schema.sql');
await next.query(readFileSync('fence-schema.sql', 'utf8'));
await next.query('CREATE TABLE payment (invoice int, epoch bigint)');
// These leaders are not frozen, however busy the machine is.
await next.query(`ALTER FUNCTION raise_fence SET lock_timeout = '1min'`);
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
await late.query(pass, ['payments', 0, 17]);
assert.equal((await late.query('TABLE fence')).rows[0].epoch, '18', 'it is never lowered');

const [createInvoice, insertInvoice] = read('invoices.sql');
await next.query(createInvoice);
const invoice = ['nightly', '2027-03-01T03:00:00Z', '7', 100];
assert.equal((await next.query(insertInvoice, invoice)).rowCount, 1);
assert.equal((await late.query(insertInvoice, invoice)).rowCount, 0);

// The function as printed, and replicas that are no superusers.
await next.query(`DROP TABLE fence; DROP FUNCTION raise_fence`);
await next.query(readFileSync('fence-schema.sql', 'utf8'));
await next.query(`INSERT INTO fence VALUES ('orders', 0, 1); CREATE TABLE counter AS SELECT 0 AS last;
  CREATE ROLE replica LOGIN PASSWORD 'secret'; GRANT ALL ON fence, counter TO replica`);
const replica = () => connect({ user: 'replica', password: 'secret' });
const [idle, other, successor] = [await replica(), await replica(), await replica()];
const count = 'UPDATE counter SET last = last + 1';
await idle.query(pass, ['payments', 0, 9]);
await begin(idle, 'READ COMMITTED', 9);
await idle.query('COMMIT');
await other.query('BEGIN');
await other.query(stillLeads, ['orders', 0, 1]);

// The leader of epoch 9 freezes with twenty transactions in a queue for one row.
const queued = await Promise.all(Array.from({ length: 20 }, replica));
for (const each of queued) assert.equal(await begin(each, 'READ COMMITTED', 9), 1);
await Promise.race(queued.map((each) => each.query(count).catch(() => undefined)));
const startedMs = performance.now();
await successor.query(pass, ['payments', 0, 10]);
assert.equal(await begin(successor, 'READ COMMITTED', 10), 1);
await successor.query(count);
console.log(`the successor wrote after ${Math.round(performance.now() - startedMs)} ms`);
for (const each of queued) await assert.rejects(each.query('COMMIT'));
await other.query('COMMIT');

// A former leader wakes up, and has to wait for a lock. It ends no session of its successor.
await next.query(`ALTER FUNCTION raise_fence SET lock_timeout = '10ms'`);
const locking = successor.query('LOCK fence; SELECT pg_sleep(0.3); COMMIT');
const isLocked = `SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'`;
let isOver = false;
void locking.finally(() => (isOver = true));
while (!isOver && (await watching.query(isLocked)).rowCount === 0);
await Promise.all([idle.query(pass, ['payments', 0, 9]), locking]);
assert.deepEqual((await idle.query('TABLE counter')).rows, [{ last: 1 }]);

// Replicas that act as the tables' owner. The first has one login role, and the second two that may signal.
await next.query(`CREATE ROLE owner; CREATE ROLE signaller IN ROLE owner, pg_signal_backend;
  GRANT ALL ON fence TO owner; CREATE ROLE one LOGIN NOINHERIT PASSWORD 'secret' IN ROLE owner, signaller;
  CREATE ROLE two LOGIN NOINHERIT PASSWORD 'secret' IN ROLE signaller`);
for (const [user, role, epoch] of [
  ['one', 'owner', 20],
  ['two', 'signaller', 30],
] as const) {
  const login = (user: string) => connect({ user, password: 'secret', options: `-c role=${role}` });
  const [frozen, raising] = [await login('one'), await login(user)];
  await frozen.query(pass, ['payments', 0, epoch]);
  await frozen.query(`BEGIN; ${setTimeLimit}`);
  assert.equal((await frozen.query(stillLeads, ['payments', 0, epoch])).rowCount, 1);
  const ended = once(frozen, 'error');
  await raising.query(pass, ['payments', 0, epoch + 1]);
  assert.equal((await ended)[0].code, '57P01', 'the successor ends it, and not the timeout');
  assert.deepEqual((await raising.query('SELECT current_user')).rows, [{ current_user: role }]);
  await raising.end();
}
await Promise.all([late, idle, other, successor].map((each) => each.end()));
await Promise.all([next.end(), watching.end()]);
