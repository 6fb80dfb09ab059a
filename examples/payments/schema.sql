-- The token of the latest leader that has used this database.
CREATE TABLE fence (name text PRIMARY KEY, lineage bigint NOT NULL, epoch bigint NOT NULL);
INSERT INTO fence VALUES ('payments', 0, 0);

CREATE FUNCTION raise_fence(name text, lineage bigint, epoch bigint) RETURNS void
LANGUAGE plpgsql SET lock_timeout = '500ms' AS $$
DECLARE
  fence_table oid := 'fence'::regclass;
  acting_as text := current_setting('role');
  -- Without this right, only the login role can end its sessions, and not one from SET ROLE.
  needs_login boolean := acting_as <> 'none' AND NOT pg_has_role('pg_signal_backend', 'USAGE');
BEGIN
  LOOP
    BEGIN
      UPDATE fence SET lineage = $2, epoch = $3
      WHERE fence.name = $1 AND (fence.lineage, fence.epoch) < ($2, $3);
      RETURN;
    EXCEPTION WHEN lock_not_available THEN
      -- A former leader is stuck. End the sessions that are in a transaction with a lower token.
      IF needs_login THEN SET LOCAL ROLE NONE; END IF;
      PERFORM pg_stat_clear_snapshot();
      PERFORM pg_terminate_backend(pid) FROM pg_stat_activity
      WHERE datname = current_database()
        AND pid IN (SELECT pid FROM pg_locks WHERE relation = fence_table)
        AND ARRAY[$2, $3] >
          regexp_match(application_name, '^fence ([0-9]+) ([0-9]+) ' || $1 || '$')::bigint[];
      IF needs_login THEN PERFORM set_config('role', acting_as, true); END IF;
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
