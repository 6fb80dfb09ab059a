/** The service's data in PostgreSQL. Every read and write passes the fence. */
import { FencedError, type FencingToken } from 'herald';
import type { Pool } from 'pg';

export interface Payment {
  readonly id: string;
  readonly cents: number;
}

export interface Store {
  /** Stores the payment and its outbox entry. Returns false if the id is already stored. */
  add(token: FencingToken, payment: Payment): Promise<boolean>;
  nextUnsent(token: FencingToken): Promise<Payment | undefined>;
  markSent(token: FencingToken, id: string): Promise<void>;
  closeDay(token: FencingToken, due: Date): Promise<void>;
}

export function createStore(pool: Pool): Store {
  async function fenced(token: FencingToken, sql: string, values: unknown[] = []) {
    const own = ['payments', token.lineage, token.epoch];
    const db = await pool.connect();
    try {
      // A call, the loop or the job can be a new leader's first work, so each raises the fence.
      await db.query('SELECT raise_fence($1, $2, $3)', own);
      // The timeout frees a frozen replica's connection. It is set here because poolers refuse it at login.
      await db.query(`BEGIN; SET LOCAL idle_in_transaction_session_timeout = '10s'`);
      // The name shows the token until the transaction ends, so that a successor can end this session.
      const held = await db.query(
        `SELECT set_config('application_name', concat_ws(' ', 'fence', lineage, epoch, name), true)
        FROM fence WHERE name = $1 AND lineage = $2 AND epoch = $3 FOR SHARE`,
        own,
      );
      if (held.rowCount === 0) throw new FencedError();
      const result = await db.query<Payment>(sql, values);
      await db.query('COMMIT');
      db.release();
      return result;
    } catch (error) {
      db.release(true); // closes the connection, which rolls back
      throw error;
    }
  }

  return {
    async add(token, { id, cents }) {
      const sql = `WITH added AS (INSERT INTO payment VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING id)
        INSERT INTO outbox (id) SELECT id FROM added`;
      return (await fenced(token, sql, [id, cents])).rowCount === 1;
    },
    async nextUnsent(token) {
      const sql = 'SELECT id, cents FROM outbox JOIN payment USING (id) ORDER BY position LIMIT 1';
      return (await fenced(token, sql)).rows[0];
    },
    async markSent(token, id) {
      await fenced(token, 'DELETE FROM outbox WHERE id = $1', [id]);
    },
    async closeDay(token, due) {
      const sql = `INSERT INTO daily_total SELECT $1, coalesce(sum(cents), 0) FROM payment
        WHERE created >= $1::timestamptz - interval '24 hours' AND created < $1 ON CONFLICT DO NOTHING`;
      await fenced(token, sql, [due]);
    },
  };
}
