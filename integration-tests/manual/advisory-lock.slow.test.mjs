/**
 * The move from an advisory lock in docs/ALTERNATIVES.md, with its sample as printed, on a real PostgreSQL and etcd.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { it } from 'node:test';
import pg from 'pg';
import { eventually, startEtcd, startProgram } from '@herald/testbed';
import { findPostgres, postgresAdvice, withPostgres } from '../src/payments/postgres.ts';

const postgres = findPostgres();
const skip = postgres === undefined && `NOT RUN, since PostgreSQL is missing: ${postgresAdvice}`;
const [, sample] = /^## Move from.*?```js\n(.*?)```/ms.exec(
  readFileSync('docs/ALTERNATIVES.md', 'utf8'),
);

/** Each piece of work records when it ran, by the database's clock. */
const given = `
  import { setTimeout as pause } from 'node:timers/promises';
  import { createElector } from 'herald';
  import pg from 'pg';
  const { DATABASE_URL, ETCD, ID } = process.env;
  const own = new pg.Client(DATABASE_URL);
  await own.connect();
  const work = (session) =>
    session.query('INSERT INTO piece SELECT $1, tstzrange(now(), clock_timestamp()) FROM pg_sleep(0.02)', [ID]);`;
const withElector = `
  const place = { etcd: ETCD, id: ID, listen: '127.0.0.1:0', insecure: true };
  const elector = await createElector({ ...place, elections: ['payments'], ttlSeconds: 60 });
  while (elector.election('payments').place === 0) await pause(10);
  console.log('ready');`;
const releases = {
  old: `
    console.log('ready');
    while (!(await own.query('SELECT pg_try_advisory_lock(42) AS held')).rows[0].held) await pause(100);
    for (;;) await work(own);`,
  first: `${withElector}\n${sample}`,
  second: `${withElector}
    for await (const { isLeader } of elector.election('payments').leadership())
      while (isLeader()) await work(own);`,
};

/** Rolls two replicas through these releases, and returns the pairs of replicas that have worked at once. */
async function overlapsOf(t, url, [initial, ...later]) {
  const etcd = await startEtcd();
  const database = new pg.Client(url);
  const programs = [];
  const rowsOf = async (query) => (await database.query(query)).rows;

  async function start(release) {
    const env = { DATABASE_URL: url, ETCD: etcd.endpoint, ID: `${release}-${programs.length}` };
    const words = [process.execPath, '--input-type=module', '-e', given + releases[release]];
    const program = startProgram(words, { name: env.ID, env: { ...process.env, ...env } });
    programs.push(program);
    await eventually(`${env.ID} to be ready`, () => {
      assert.ok(program.isRunning, program.stderr);
      return program.stdout.includes('ready');
    });
    return program;
  }

  async function untilWorkGoesOn() {
    const pieces = async () => (await rowsOf('SELECT id FROM piece')).length;
    const before = await pieces();
    await eventually('ten more pieces of work', async () => (await pieces()) >= before + 10);
  }

  try {
    await database.connect();
    await database.query('DROP TABLE IF EXISTS piece; CREATE TABLE piece (id text, ran tstzrange)');
    const replicas = [await start(initial), await start(initial)];
    for (const release of later) {
      // A new replica starts before an old one stops, so all three run side by side.
      for (const former of replicas.splice(0)) {
        replicas.push(await start(release));
        await untilWorkGoesOn();
        assert.ok(former.isRunning, former.stderr);
        await former.stop();
        await untilWorkGoesOn();
      }
    }
    t.diagnostic(`worked: ${(await rowsOf('SELECT DISTINCT id FROM piece')).map(({ id }) => id)}`);
    return await rowsOf(`SELECT DISTINCT a.id AS one, b.id AS other FROM piece a, piece b
      WHERE a.id < b.id AND a.ran && b.ran`);
  } finally {
    await Promise.all(programs.map((each) => each.kill()));
    await database.end();
    await etcd[Symbol.asyncDispose]();
  }
}

it('docs/ALTERNATIVES.md moves from an advisory lock, and back', { skip }, (t) =>
  withPostgres(postgres, async (url) => {
    assert.deepEqual(await overlapsOf(t, url, ['old', 'first', 'second', 'first', 'old']), []);
    assert.notDeepEqual(await overlapsOf(t, url, ['old', 'second']), [], 'a skipped release shows');
  }),
);
