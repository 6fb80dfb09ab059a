/**
 * A ledger in PostgreSQL of all that the copies of `examples/payments` do. Triggers write it, so the example runs
 * unchanged.
 */
import type { Pool } from 'pg';

/** `began` is the start of the transaction, before it waited for any lock. */
const schema = `
  CREATE TABLE ledger (
    kind text, key text, epoch bigint,
    began timestamptz DEFAULT now(), ended timestamptz DEFAULT clock_timestamp());

  CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$
  DECLARE key text := to_jsonb(coalesce(NEW, OLD)) ->> TG_ARGV[1];
  BEGIN
    PERFORM pg_sleep(CASE WHEN key = 'slow' AND TG_ARGV[0] = 'stored' THEN 6 WHEN TG_ARGV[0] = 'job' THEN 2 ELSE 0.01 END);
    INSERT INTO ledger SELECT TG_ARGV[0], key, epoch FROM fence;
    RETURN coalesce(NEW, OLD);
  END $$;

  CREATE TRIGGER note AFTER UPDATE ON fence FOR EACH ROW EXECUTE FUNCTION note('raised', 'epoch');
  -- BEFORE, so that it also notes a second attempt, which ON CONFLICT would hide.
  CREATE TRIGGER note BEFORE INSERT ON payment FOR EACH ROW EXECUTE FUNCTION note('stored', 'id');
  CREATE TRIGGER note BEFORE INSERT ON daily_total FOR EACH ROW EXECUTE FUNCTION note('job', 'due');
  CREATE TRIGGER note AFTER DELETE ON outbox FOR EACH ROW EXECUTE FUNCTION note('marked', 'id');`;

type LedgerKind = 'raised' | 'stored' | 'sent' | 'marked' | 'job';

/** Adds the ledger. From then on the payment with the id `slow` takes 6 s, and the job 2 s. */
export async function addLedger(database: Pool): Promise<void> {
  await database.query(schema);
}

/** The bank's entry. */
export function noteSent(id: string, database: Pool): Promise<unknown> {
  return database.query(`INSERT INTO ledger SELECT 'sent', $1 FROM pg_sleep(0.01)`, [id]);
}

export async function keysOf(database: Pool, kind: LedgerKind): Promise<string[]> {
  const { rows } = await database.query<{ key: string }>('SELECT key FROM ledger WHERE kind = $1', [
    kind,
  ]);
  return rows.map(({ key }) => key);
}

/** Leaderships that began their work before an earlier one had ended its own. */
export async function overlapsIn(database: Pool): Promise<object[]> {
  const { rows } = await database.query<object>(`
    WITH term AS (SELECT epoch, min(began) AS began, max(ended) AS ended FROM ledger GROUP BY epoch)
    SELECT earlier.epoch AS earlier, later.epoch AS later, (earlier.ended - later.began)::text AS overlap
    FROM term earlier JOIN term later ON earlier.epoch < later.epoch AND later.began < earlier.ended`);
  return rows;
}

/** Whether a statement that contains this text has been held in its trigger for longer than ordinary ones are. */
export async function isHeld(database: Pool, text: string): Promise<boolean> {
  const { rows } = await database.query(
    `SELECT 1 FROM pg_stat_activity
     WHERE wait_event = 'PgSleep' AND strpos(query, $1) > 0 AND now() - query_start > '300 ms'`,
    [text],
  );
  return rows.length > 0;
}
