-- The token of the latest leader that has used this database.
CREATE TABLE fence (name text PRIMARY KEY, lineage bigint NOT NULL, epoch bigint NOT NULL);
INSERT INTO fence VALUES ('payments', 0, 0);

CREATE FUNCTION raise_fence(name text, lineage bigint, epoch bigint) RETURNS void
LANGUAGE plpgsql SET lock_timeout = '500ms' AS $$
BEGIN
  LOOP
    BEGIN
      UPDATE fence SET lineage = $2, epoch = $3
      WHERE fence.name = $1 AND (fence.lineage, fence.epoch) < ($2, $3);
      RETURN;
    EXCEPTION WHEN lock_not_available THEN
      -- A former leader is stuck. End the sessions that are in a transaction with a lower token.
      PERFORM pg_stat_clear_snapshot();
      PERFORM pg_terminate_backend(pid) FROM pg_stat_activity
      WHERE datname = current_database()
        AND pid IN (SELECT pid FROM pg_locks WHERE relation = 'fence'::regclass)
        AND ARRAY[$2, $3] >
          regexp_match(application_name, '^fence ([0-9]+) ([0-9]+) ' || $1 || '$')::bigint[];
    END;
  END LOOP;
END $$;

CREATE TABLE payment (
  id text PRIMARY KEY,
  cents integer NOT NULL,
  created timestamptz NOT NULL DEFAULT now()
);
CREATE INDEX ON payment (created);

-- Payments that the bank has not confirmed yet.
CREATE TABLE outbox (position bigserial PRIMARY KEY, id text NOT NULL UNIQUE REFERENCES payment);

CREATE TABLE daily_total (due timestamptz PRIMARY KEY, cents bigint NOT NULL);
